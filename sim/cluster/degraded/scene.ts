/** Three nodes with default timeouts, a writer for each partition, and the rules of all stories. */
import { partitionName, present } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import { diskFaultOf, OFFSETS_TOPIC } from '#kafka/metadata'
import type { PartitionImage } from '#kafka/metadata'
import * as kafka from '#kafka/protocol'
import { buildBatch } from '#kafka/records'
import { Violation } from '../../violation.ts'
import type { ClusterNode } from '../cluster.ts'
import { createTopic, expectOneOf, readCommitted, stableOffset } from '../transactions/requests.ts'
import { Scene } from '../transactions/scene.ts'
import type { Degradation } from './faults.ts'

/** Each has a partition on every node. */
const TOPICS = [
  { name: 'flushed', replicas: 3, minIsr: 2, flushes: true },
  { name: 'cached', replicas: 3, minIsr: 2, flushes: false },
  { name: 'strict', replicas: 3, minIsr: 3, flushes: true },
  { name: 'pair', replicas: 2, minIsr: 1, flushes: true },
  { name: 'single', replicas: 1, minIsr: 1, flushes: true },
]
const WRITE_EVERY_MS = 1_000
const QUICK_MS = 100

export type Placed = TopicPartition &
  PartitionImage & { readonly name: string; readonly minIsr: number }

export class DegradedScene extends Scene {
  /** How often each partition has lost an in-sync replica or changed its leader. */
  readonly moves = new Map<string, number>()
  readonly #acknowledged = new Map<string, string[]>()
  /** When the last acknowledged write of each partition was sent, and the last quick one. */
  readonly #lastSentMs = new Map<string, number>()
  readonly #lastQuickMs = new Map<string, number>()
  readonly #writers: Promise<void>[] = []
  #isWriting = true

  get controller(): ClusterNode | undefined {
    return this.cluster.nodes.find(({ running }) => running?.parts.controller.isActive === true)
  }

  /** The written partitions and those of the group coordinator, in the newest metadata. */
  get partitions(): Placed[] {
    const views = this.cluster.nodes.flatMap(({ running }) => running?.metadata ?? [])
    const { image } = views.reduce((a, b) => (b.offsetLast > a.offsetLast ? b : a))
    return [...TOPICS, { name: OFFSETS_TOPIC, minIsr: 2 }].flatMap(({ name: topic, minIsr }) =>
      (image.topics.byName(topic)?.partitions ?? []).map((it) => ({
        ...it,
        topic,
        minIsr,
        partition: it.index,
        name: partitionName(topic, it.index),
      })),
    )
  }

  async begin(): Promise<void> {
    for (const { name, replicas, minIsr, flushes } of TOPICS) {
      const configs = { 'min.insync.replicas': `${minIsr}`, 'flush.before.ack': `${flushes}` }
      await createTopic(this.router, name, 3, configs, replicas)
    }
    await this.askCoordinators()
    for (const it of this.partitions.filter(({ topic }) => topic !== OFFSETS_TOPIC))
      this.#writers.push(this.#write(it))
    await this.sleep(this.world.prng('begin').int(2_000, 4_000))
  }

  /** These groups have different coordinators, which answer only after a round of their replicas. */
  async askCoordinators(): Promise<void> {
    for (const group of ['a', 'b'])
      await stableOffset(this.router, group, { topic: 'flushed', partition: 0 })
  }

  /** Counts {@link moves} from now on, and checks how far in-sync sets shrink, as one node sees it. */
  watch({ running }: ClusterNode, degradation: Degradation): void {
    let known = new Map(this.partitions.map((it) => [it.name, it]))
    running?.metadata.onChange(() => {
      const { partitions } = this
      for (const it of partitions) {
        const { isr, leader } = known.get(it.name) ?? it
        if (it.isr.length >= isr.length && it.leader === leader) continue
        this.moves.set(it.name, (this.moves.get(it.name) ?? 0) + 1)
        // Kafka's own rules, for brokers that are down or lag for 30 s, know no such limit.
        const hasReportedDiskFault = isr.some((id) => diskFaultOf(it, id) !== null)
        if (hasReportedDiskFault && it.isr.length < floorOf(it, degradation))
          this.world.fail(new Violation('too few replicas', `${it.name} has ${it.isr.join()}`))
      }
      known = new Map(partitions.map((it) => [it.name, it]))
    })
  }

  /** Waits until no partition is in the state that `rule` names. */
  async expectNone(
    rule: string,
    withinMs: number,
    isWrong: (it: Placed) => boolean,
  ): Promise<void> {
    const startMs = this.world.nowMs
    for (let wrong; (wrong = this.partitions.find(isWrong)) !== undefined; await this.sleep(100)) {
      if (this.world.nowMs < startMs + withinMs) continue
      const state = `leader ${wrong.leader}, in sync ${wrong.isr.join()}`
      throw new Violation(rule, `${wrong.name} after ${Math.round(withinMs)} ms: ${state}`)
    }
  }

  /** Waits until each of these partitions has acknowledged a new write at the usual speed. */
  expectQuickWrites(withinMs: number, concerns: (it: Placed) => boolean): Promise<void> {
    return this.#expectNewer('slow writes', this.#lastQuickMs, withinMs, concerns)
  }

  /** The same, at any speed. */
  expectWrites(withinMs: number, concerns: (it: Placed) => boolean): Promise<void> {
    return this.#expectNewer('no writes', this.#lastSentMs, withinMs, concerns)
  }

  /** Stops the writers, and looks for all that was acknowledged. */
  async end(): Promise<void> {
    this.#isWriting = false
    await Promise.all(this.#writers)
    for (const it of this.partitions.filter(({ name }) => this.#acknowledged.has(name))) {
      // A story may have deleted the first record.
      const stored = new Set(['0', ...(await readCommitted(this.router, it, 1)).values])
      const lost = present(this.#acknowledged.get(it.name), 'it has a writer').find(
        (value) => !stored.has(value),
      )
      if (lost !== undefined) throw new Violation('lost', `record ${lost} of ${it.name}`)
    }
    for (const { id, lastProblem } of this.cluster.nodes)
      if (lastProblem !== null) throw new Violation('ended', `node ${id}: ${lastProblem.message}`)
  }

  #expectNewer(
    rule: string,
    timesMs: ReadonlyMap<string, number>,
    withinMs: number,
    concerns: (it: Placed) => boolean,
  ): Promise<void> {
    const startMs = this.world.nowMs
    const isOld = ({ name }: Placed): boolean => (timesMs.get(name) ?? Infinity) < startMs
    return this.expectNone(rule, withinMs, (it) => concerns(it) && isOld(it))
  }

  async #write(to: Placed): Promise<void> {
    const router = this.newRouter()
    const values: string[] = []
    this.#acknowledged.set(to.name, values)
    this.#lastSentMs.set(to.name, -Infinity)
    this.#lastQuickMs.set(to.name, -Infinity)
    while (this.#isWriting) {
      const [value, sentMs] = [String(values.length), this.world.nowMs]
      const timestampMs = router.client.process.io.clock.wallMs()
      const records = buildBatch([{ key: null, value: Buffer.from(value), timestampMs }])
      const topicData = [{ name: to.topic, partitionData: [{ index: to.partition, records }] }]
      const { errorCode } = await router.send({
        to,
        api: [kafka.ProduceRequest, kafka.ProduceResponse],
        version: 12,
        request: { acks: -1, timeoutMs: 30_000, topicData },
        pick: ({ responses }) => responses[0]?.partitionResponses[0],
      })
      expectOneOf('Produce', errorCode)
      values.push(value)
      this.#lastSentMs.set(to.name, sentMs)
      if (this.world.nowMs - sentMs < QUICK_MS) this.#lastQuickMs.set(to.name, sentMs)
      await router.client.sleep(WRITE_EVERY_MS)
    }
  }
}

/** The fewest in-sync replicas that must remain when a replica leaves because of its disk. */
export function floorOf({ minIsr }: Placed, degradation: Degradation): number {
  return Math.max(minIsr, degradation === 'slow' ? 2 : 1)
}
