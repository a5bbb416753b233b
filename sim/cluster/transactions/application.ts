import type { Prng, TopicPartition } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import { offsetOf } from './ledger.ts'
import type { Entry, Ledger } from './ledger.ts'
import { FIRST, PARTITIONS, TIMEOUT_CHECK_MS } from './plan.ts'
import { TransactionalProducer } from './producer.ts'
import type { Protocol } from './producer.ts'
import { expectOneOf, stableOffset } from './requests.ts'
import type { Router } from './router.ts'

const FENCED = [errorCodes.PRODUCER_FENCED, errorCodes.INVALID_PRODUCER_EPOCH]
/** A leader with old metadata may ask a former coordinator, which does not know the transaction. */
const WRITE_REFUSED = [
  ...FENCED,
  errorCodes.TRANSACTION_ABORTABLE,
  errorCodes.INVALID_PRODUCER_ID_MAPPING,
]

export interface ApplicationOptions {
  /** Its transactional id, and also its group id. */
  readonly id: string
  readonly timeoutMs: number
  readonly ledger: Ledger
  readonly prng: Prng
  readonly router: Router
  /** Has other connections, so its requests can overtake those of `router`. */
  readonly sideRouter: Router
  /** Called just before a commit or abort is sent. */
  onEnding(): void
}

/**
 * A program that runs one transaction after another. It commits, aborts, crashes and sleeps past
 * its timeout, and reuses the sequence numbers of an aborted batch, as librdkafka does. It also
 * sends requests late, as a network with delays would deliver them.
 */
export class Application {
  readonly options: ApplicationOptions
  readonly #producer: TransactionalProducer
  #mustRestart = true
  /** The partitions in which the next sequence number has been used in this epoch. */
  readonly #reusing = new Set<TopicPartition>()
  /** The previous transaction of a TV2 producer, whose requests may arrive again. */
  #previous: { producer: TransactionalProducer; outcome: 'commit' | 'abort' } | null = null

  constructor(options: ApplicationOptions) {
    this.options = options
    this.#producer = new TransactionalProducer(options.router, options.id, 'tv1')
  }

  async transact(protocol: Protocol): Promise<void> {
    const { ledger, prng, router, timeoutMs } = this.options
    if (this.#mustRestart || protocol !== this.#producer.protocol) {
      this.#producer.protocol = protocol
      this.#previous = null
      this.#reusing.clear()
      expectOneOf('InitProducerId', await this.#producer.init(timeoutMs))
    }
    const { unansweredCount } = router
    const entry = ledger.begin()
    const crashes = prng.chance(0.08)
    const hasEnded = (await this.#write(entry)) && !crashes && (await this.#end(entry))
    // With TV1, only a new epoch keeps a delayed request out of the next transaction.
    this.#mustRestart =
      !hasEnded || (protocol === 'tv1' && router.unansweredCount > unansweredCount)
  }

  /** Returns false if a write was refused. */
  async #write(entry: Entry): Promise<boolean> {
    const { id, ledger, prng } = this.options
    for (let left = prng.int(1, 3); left > 0; left--) {
      const partition = prng.pick(PARTITIONS)
      const errorCode = await this.#producer.send(partition, ledger.newValue(entry))
      this.#checkProduce(partition, errorCode)
      if (errorCode !== 0) return false
      await this.#disturb(partition)
    }
    if (prng.chance(0.6)) return true
    entry.groupId = id
    const errorCode = await this.#producer.sendOffset(id, FIRST, offsetOf(entry))
    expectOneOf('TxnOffsetCommit', errorCode, ...WRITE_REFUSED)
    return errorCode === 0
  }

  #checkProduce(partition: TopicPartition, errorCode: number): void {
    const reused = this.#reusing.has(partition) ? [errorCodes.UNKNOWN_PRODUCER_ID] : []
    expectOneOf('Produce', errorCode, ...WRITE_REFUSED, ...reused)
  }

  async #disturb(written: TopicPartition): Promise<void> {
    const { prng, router, timeoutMs } = this.options
    if (prng.chance(0.04)) await router.client.sleep(timeoutMs + 2 * TIMEOUT_CHECK_MS)
    else if (prng.chance(0.2)) await router.client.sleep(prng.int(1, 300))
    if (this.#previous === null || prng.chance(0.8)) return
    const { producer, outcome } = this.#previous
    if (prng.chance(0.5)) await producer.copy().end(outcome)
    else await this.#producer.writeMarker(written, outcome)
  }

  /** Returns false if the producer cannot go on in its epoch. */
  async #end(entry: Entry): Promise<boolean> {
    const { id, ledger, prng, router } = this.options
    this.options.onEnding()
    if (prng.chance(0.1)) return this.#abortDuringProduce(entry)
    if (this.#producer.protocol === 'tv1' && prng.chance(0.15))
      return this.#abortAfterLostAnswer(entry)
    const outcome = prng.chance(0.75) ? 'commit' : 'abort'
    if (this.#producer.protocol === 'tv2')
      this.#previous = { producer: this.#producer.copy(), outcome }
    if (outcome === 'commit') entry.status = 'unsure'
    const errorCode = await this.#producer.end(outcome)
    expectOneOf('EndTxn', errorCode, ...FENCED)
    if (errorCode !== 0) return false
    if (outcome === 'commit') entry.status = 'committed'
    const offset = entry.groupId === null ? 'unstable' : await stableOffset(router, id, FIRST)
    if (offset !== 'unstable') ledger.sawOffset(id, offset)
    return true
  }

  /** The record is stored, but the producer does not hear of it, and goes on in its epoch. */
  async #abortAfterLostAnswer(entry: Entry): Promise<boolean> {
    const { ledger, prng } = this.options
    const partition = prng.pick(PARTITIONS)
    const errorCode = await this.#producer.copy().send(partition, ledger.newValue(entry))
    this.#checkProduce(partition, errorCode)
    this.#reusing.add(partition)
    return errorCode === 0 && (await this.#producer.end('abort')) === 0
  }

  /** The record may arrive before or after the marker. It must never be shown, or stay open. */
  async #abortDuringProduce(entry: Entry): Promise<false> {
    const { ledger, prng, sideRouter } = this.options
    const partition = prng.pick(PARTITIONS)
    await this.#producer.add(partition)
    const late = this.#producer.copy(sideRouter)
    const delay = sideRouter.client.sleep(prng.float() * prng.pick([1, 200]))
    await Promise.all([
      delay.then(() => late.produce(partition, ledger.newValue(entry))),
      this.#producer.end('abort'),
    ])
    return false
  }
}
