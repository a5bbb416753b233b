import type { TopicPartition } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import { TransactionalProducer } from '../cluster/transactions/producer.ts'
import { expectOneOf, fetchRecords, stableOffset } from '../cluster/transactions/requests.ts'
import { Violation } from '../violation.ts'
import type { User } from './scene.ts'
import { INPUTS, OUTPUTS, PIPELINES } from './shadow.ts'
import type { Commit } from './shadow.ts'

const TIMEOUT_MS = 4_000
const INPUTS_MAX = 3
const STABLE_TRIES_MAX = 200
/** What a transaction may be told after it has timed out, or after a change of coordinator. */
const REFUSED = [
  errorCodes.PRODUCER_FENCED,
  errorCodes.INVALID_PRODUCER_EPOCH,
  errorCodes.TRANSACTION_ABORTABLE,
  errorCodes.INVALID_PRODUCER_ID_MAPPING,
]

/**
 * An exactly-once pipeline. Each transaction copies some records of one input partition to both
 * output partitions, and commits the input's offset.
 */
export class Copier {
  /** Its transactional id, and also its group id. */
  readonly id: string
  readonly input: TopicPartition
  readonly #user: User
  readonly #producer: TransactionalProducer
  /** Null: it must start anew. */
  #position: number | null = null

  constructor(user: User, partition: number) {
    this.id = `copier-${partition}`
    this.input = { topic: INPUTS, partition }
    this.#user = user
    // The first one stays with TV1, as librdkafka does.
    const usesTv2 = partition > 0 && user.scene.profile.transactionVersion === 2
    this.#producer = new TransactionalProducer(user, this.id, usesTv2 ? 'tv2' : 'tv1')
  }

  /** Works in the original cluster until the run is over. It also aborts, and crashes. */
  async run(pauseMsMax: number): Promise<void> {
    const user = this.#user
    const { scene, prng } = user
    while (!scene.isOver) {
      const position = this.#position ?? (await this.start())
      scene.shadow.producerIds.add(this.#producer.identity.producerId)
      const { retryCount } = user
      const offset = await this.#write(position, INPUTS_MAX)
      if (offset === position) continue
      this.#position = null
      if (offset === null || prng.chance(0.05)) continue
      if (prng.chance(0.2)) await user.pause(0, pauseMsMax)
      const isCommit = prng.chance(0.85)
      const commit: Commit = { act: user.begin(), offset }
      if (isCommit) scene.shadow.commitsOf(this.id).push(commit)
      if (!(await this.#end(isCommit ? 'commit' : 'abort'))) continue
      commit.act.ackedMs = scene.wallMs
      // Only a new epoch keeps a delayed request out of the next transaction.
      if (user.retryCount === retryCount) this.#position = isCommit ? offset : position
      await user.pause(0, pauseMsMax)
    }
  }

  /** Starts as a new process would, which ends any earlier transaction. Resolves with its position. */
  async start(): Promise<number> {
    expectOneOf('InitProducerId', await this.#producer.init(TIMEOUT_MS))
    for (let tries = 0; tries < STABLE_TRIES_MAX; tries++) {
      const offset = await stableOffset(this.#user, this.id, this.input)
      if (offset !== 'unstable') return (this.#position = Math.max(0, offset))
      await this.#user.pause(300)
    }
    throw new Violation('hanging transaction', `the offset of ${this.id} stays unstable`)
  }

  /** Copies what is left of the input. */
  async finish(inputEnd: number): Promise<void> {
    for (let position = this.#position ?? 0; position < inputEnd;) {
      const offset = await this.#write(position, Infinity)
      const isDone = offset !== null && (await this.#end('commit'))
      position = isDone ? offset : await this.start()
    }
  }

  /** Resolves with the offset after the inputs that it has written, or with null if it was refused. */
  async #write(position: number, inputsMax: number): Promise<number | null> {
    const fetched = await fetchRecords(this.#user, this.input, position, { maxWaitMs: 500 })
    const inputs = fetched.records.filter(({ offset }) => offset >= position).slice(0, inputsMax)
    if (inputs.length === 0) return position
    for (const partition of PIPELINES) {
      const values = inputs.map(({ value }) => String(value))
      const errorCode = await this.#producer.send({ topic: OUTPUTS, partition }, ...values)
      expectOneOf('Produce', errorCode, ...REFUSED)
      if (errorCode !== 0) return null
    }
    const offset = position + inputs.length
    const errorCode = await this.#producer.sendOffset(this.id, this.input, offset)
    expectOneOf('TxnOffsetCommit', errorCode, ...REFUSED)
    return errorCode === 0 ? offset : null
  }

  async #end(outcome: 'commit' | 'abort'): Promise<boolean> {
    const errorCode = await this.#producer.end(outcome)
    expectOneOf('EndTxn', errorCode, ...REFUSED)
    return errorCode === 0
  }
}
