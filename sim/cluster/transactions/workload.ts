/**
 * Transactional applications, an idempotent producer, a read_committed consumer and a witness of
 * group offsets, which run beside the other clients.
 *
 * At all times, consumers see nothing of a transaction that was not committed. After the faults,
 * every transaction ends, the last stable offset reaches the high watermark, and each transaction
 * is there with all its records and offsets or with none.
 */
import type { Prng } from '#foundation/base'
import type { World } from '#foundation/simulated'
import type { SimClient } from '../../client.ts'
import type { ClusterProfile } from '../profile.ts'
import { clientOf } from '../workload.ts'
import { Application } from './application.ts'
import { Ledger } from './ledger.ts'
import { OffsetWitness } from './offset-witness.ts'
import { Pipeline } from './pipeline.ts'
import { FIRST, PARTITIONS, TOPIC } from './plan.ts'
import type { TransactionPlan } from './plan.ts'
import {
  createTopic,
  describeTransaction,
  endOffset,
  fetchCommitted,
  readCommitted,
  stableOffset,
  upgradeToTv2,
} from './requests.ts'
import { Router } from './router.ts'

/** About this many transactions of each application are spread over the run. */
const TRANSACTIONS_EACH = 14
const WITNESS_PAUSE_MS = 500

export class TransactionWorkload {
  readonly ledger = new Ledger()
  readonly clients: SimClient[] = []
  readonly witness: OffsetWitness
  readonly #plan: TransactionPlan
  readonly #prng: Prng
  readonly #reader: Router
  readonly #applications: readonly Application[]
  readonly #pipeline: Pipeline
  readonly #pauseMs: number
  #begunCount = 0
  #isUpgraded = false
  #isStopped = false
  #onEnding = (): void => {}

  constructor(world: World, profile: ClusterProfile, plan: TransactionPlan) {
    this.#plan = plan
    this.#prng = world.prng('transactions')
    const runMs = (profile.thinkMs * profile.operations) / profile.clients / 2
    this.#pauseMs = Math.max(10, runMs / TRANSACTIONS_EACH)
    const machine = world.machine('applications')
    const nodeIds = profile.nodes.map(({ id }) => id)
    const routerOf = (name: string): Router => {
      const client = clientOf(machine.process(name))
      this.clients.push(client)
      return new Router(client, nodeIds)
    }
    this.#reader = routerOf('reader')
    this.#reader.awaitsRepairs = profile.diskLosses !== undefined
    this.#pipeline = new Pipeline(routerOf('pipeline'), this.ledger, world.prng('pipeline'), FIRST)
    this.witness = new OffsetWitness(routerOf('witness'), nodeIds)
    const shared = {
      ledger: this.ledger,
      prng: this.#prng,
      timeoutMs: plan.timeoutMs,
      onEnding: () => this.#onEnding(),
    }
    this.#applications = Array.from({ length: plan.producers }, (_, index) => {
      const id = `app-${index}`
      return new Application({
        ...shared,
        id,
        router: routerOf(id),
        sideRouter: routerOf(`${id} late`),
      })
    })
  }

  /** Resolves after {@link stop}, when all requests have their answers. */
  async run(): Promise<void> {
    await createTopic(this.#reader, TOPIC, PARTITIONS.length, this.#plan.topicConfigs)
    // The first application stays with TV1, as librdkafka does.
    await Promise.all([
      this.#read(),
      this.#produce(),
      this.#watchOffsets(),
      ...this.#applications.map((one, index) => this.#work(one, index > 0)),
    ])
  }

  /** Like {@link run}, without the clients whose checks need plain writes to survive. */
  async runApplications(): Promise<void> {
    await createTopic(this.#reader, TOPIC, PARTITIONS.length, this.#plan.topicConfigs)
    this.#isUpgraded = this.#plan.upgradeAfter < Infinity
    if (this.#isUpgraded) await upgradeToTv2(this.#reader)
    await Promise.all(this.#applications.map((one, index) => this.#work(one, index > 0)))
  }

  stop(): void {
    this.#isStopped = true
  }

  /**
   * Resolves in the middle of the next commit or abort, if one starts soon. These take only
   * milliseconds, so a fault at a random time would rarely hit one.
   */
  async criticalMoment(): Promise<void> {
    const { client } = this.#reader
    await Promise.race([
      new Promise<void>((resolve) => (this.#onEnding = resolve)),
      client.sleep(1_000),
    ])
    await client.sleep(this.#prng.float() * this.#prng.pick([3, 30]))
  }

  /** Null if all is settled and right, otherwise what is not settled yet. Throws Violation. */
  async whatIsMissing(): Promise<string | null> {
    const { transactions, offsets } = await this.coordinatorState()
    for (const { transactionalId, transactionState } of transactions) {
      if (/Ongoing|Prepare/.test(transactionState))
        return `${transactionalId} is ${transactionState}`
    }
    const values: string[] = []
    for (const partition of PARTITIONS) {
      const end = await endOffset(this.#reader, partition, 'uncommitted')
      const read = await readCommitted(this.#reader, partition)
      if (read.offsetEnd < end)
        return `${TOPIC}-${partition.partition} is stable up to ${read.offsetEnd} of ${end}`
      values.push(...read.values)
    }
    this.ledger.sawValues(values)
    for (const { id, offset } of offsets) {
      if (offset === 'unstable') return `the offset of group ${id} is unstable`
      this.ledger.sawOffset(id, offset)
    }
    this.ledger.checkWhole(values)
    return null
  }

  /** What the two coordinators say about the applications. */
  async coordinatorState() {
    const transactions = []
    const offsets = []
    for (const { id } of this.#applications.map(({ options }) => options)) {
      transactions.push(await describeTransaction(this.#reader, id))
      offsets.push({ id, offset: await stableOffset(this.#reader, id, FIRST) })
    }
    return { transactions, offsets }
  }

  async #work(application: Application, knowsTv2: boolean): Promise<void> {
    while (!this.#isStopped) {
      this.#begunCount += 1
      await application.transact(knowsTv2 && this.#isUpgraded ? 'tv2' : 'tv1')
      // Without a pause, the next transaction races with the markers of this one.
      if (this.#prng.chance(0.5)) await this.#pause(4)
    }
  }

  async #produce(): Promise<void> {
    while (!this.#isStopped || this.#pipeline.hasOpenBatches) {
      await this.#pipeline.send()
      await this.#pause(this.#pipeline.hasOpenBatches ? 0.2 : 1)
    }
  }

  async #watchOffsets(): Promise<void> {
    while (!this.#isStopped) {
      await this.witness.look()
      await this.#reader.client.sleep(WITNESS_PAUSE_MS)
    }
  }

  /** Follows the partitions, and sometimes seeks back into the middle of transactions. */
  async #read(): Promise<void> {
    const prng = this.#prng
    const positions = PARTITIONS.map((partition) => ({ partition, offset: 0 }))
    while (!this.#isStopped) {
      if (!this.#isUpgraded && this.#begunCount >= this.#plan.upgradeAfter) {
        await upgradeToTv2(this.#reader)
        this.#isUpgraded = true
      }
      const position = prng.pick(positions)
      const offset = prng.chance(0.3) ? prng.int(0, position.offset) : position.offset
      const limits = { maxBytes: prng.pick([200, 100_000, 100_000]), maxWaitMs: 500 }
      const read = await fetchCommitted(this.#reader, position.partition, offset, limits)
      this.ledger.sawValues(read.values)
      position.offset = Math.max(position.offset, read.offsetEnd)
      await this.#pause(1)
    }
  }

  #pause(factor: number): Promise<void> {
    return this.#reader.client.sleep(this.#prng.float() * this.#pauseMs * factor)
  }
}
