import type { Uuid } from '#foundation/base'
import { Violation } from '../violation.ts'
import { CommittedOffset, GROUPS, MADE_UP_OFFSET } from './group-shadow.ts'
import { IdempotentProducer } from './idempotent-producer.ts'
import type { Incarnation } from './incarnation.ts'
import { PartitionShadow } from './partition-shadow.ts'
import type { FlushMode } from './profile.ts'

const PRODUCERS = 3

/**
 * A topic name as the admin client knows it. Its state is `unsure` if CreateTopics or DeleteTopics
 * got no response. Only one request at a time uses the name.
 */
export interface TopicShadow {
  readonly name: string
  state: 'absent' | 'present' | 'unsure'
  /** The last known topic with this name. Produce and Fetch use its id. */
  incarnation: Incarnation | null
  isBusy: boolean
  /** The configs of the last CreateTopics. */
  attempted: ReadonlyMap<string, string>
  /** A CreateTopics got no response, so it may take effect at any time. */
  mayComeLate: boolean
}

/** The model that the node is checked against: all that its clients have sent and seen. */
export class Shadow {
  readonly flush: FlushMode
  readonly topics: TopicShadow[]
  /** This run has disk faults, so the node may return storage errors. */
  mayFailStorage = false
  /** The node is stopping, so it may return retriable errors. */
  isStopping = false
  /** The nemesis has damaged index files. */
  hasBadIndexes = false
  /** The node or its disk may stall for longer than a request's timeout. */
  mayStandStill = false
  /** Replicas move between log dirs. */
  movesReplicas = false
  /** The node's clock may be far from that of its clients. */
  mayJumpClocks = false
  /** All topics are compacted. */
  compacts = false
  /** All topics have `preallocate=true`. */
  preallocates = false
  /** Batches and segments are large. */
  hasLargeCommits = false
  /** The producers count their timestamps in seconds, and more topics have `retention.ms`. */
  hasOldTimestamps = false
  /** The world's time. */
  nowMs = (): number => 0
  readonly producers: readonly IdempotentProducer[]
  readonly #producerIds = new Set<number>()
  /** FindCoordinator has succeeded, so the offsets topic exists. */
  hasCoordinator = false
  /**
   * Requests that delete records and have no response yet. They may hit a later topic with the same
   * name.
   */
  readonly #deletes = new Set<{ readonly name: string; readonly offset: number }>()
  #nextBatchId = 1
  #nextCommit = MADE_UP_OFFSET

  constructor(flush: FlushMode, names: readonly string[]) {
    this.flush = flush
    this.topics = names.map((name) => ({
      name,
      state: 'absent',
      incarnation: null,
      isBusy: false,
      attempted: new Map(),
      mayComeLate: false,
    }))
    this.producers = Array.from({ length: PRODUCERS }, () => new IdempotentProducer())
  }

  newBatchId(): number {
    return this.#nextBatchId++
  }

  /** An offset to commit that nobody has committed before. */
  newCommit(): number {
    return this.#nextCommit++
  }

  /** Throws Violation if another producer already got this id. */
  claimProducerId(id: number): void {
    if (this.#producerIds.has(id)) {
      throw new Violation('producer id', `${id} was given to two producers`)
    }
    this.#producerIds.add(id)
  }

  /** Notes a request that deletes records. Call the result when the response has come. */
  deletes(name: string, offset: number): () => void {
    const request = { name, offset }
    this.#deletes.add(request)
    return () => void this.#deletes.delete(request)
  }

  incarnations(): Incarnation[] {
    return this.topics.flatMap(({ incarnation }) => (incarnation === null ? [] : [incarnation]))
  }

  /** True for the name of a partition directory whose topic is absent, or has fewer partitions now. */
  isDeleted(directory: string): boolean {
    const topic = this.topics.find(({ name }) => directory.startsWith(`${name}-`))
    if (topic === undefined) return false
    const index = Number(directory.slice(topic.name.length + 1))
    return topic.state === 'absent' || topic.incarnation?.partitions[index] === undefined
  }

  /** The topics that are known to exist. */
  present(): Incarnation[] {
    return this.topics.flatMap(({ state, incarnation }) =>
      state === 'present' && incarnation !== null && !incarnation.mayBeGone ? [incarnation] : [],
    )
  }

  incarnate(
    name: string,
    id: Uuid,
    partitionCount: number,
    configs: ReadonlyMap<string, string>,
    hasSureConfigs = true,
  ): Incarnation {
    const partitions = Array.from({ length: partitionCount }, (_, index) => {
      const partition = new PartitionShadow(`${name}-${index} (${id})`, this.flush)
      partition.isCompacted = this.compacts
      for (const late of this.#deletes) {
        if (late.name === name) partition.mayDelete(late.offset)
      }
      if (configs.has('retention.bytes') || !hasSureConfigs) partition.mayDelete(Infinity)
      if (configs.has('retention.ms')) {
        partition.startMax = Infinity
        const keepMs = Number(configs.get('retention.ms'))
        if (!this.mayJumpClocks) partition.retention = { keepMs, nowMs: this.nowMs }
      }
      return partition
    })
    const offsetsOf = (group: string): CommittedOffset[] =>
      partitions.map((partition) => new CommittedOffset(`${group} on ${partition.name}`))
    return {
      name,
      id,
      partitions,
      mayBeGone: false,
      isGone: false,
      configs: new Map(configs),
      hasSureConfigs,
      committed: new Map(GROUPS.map((group) => [group, offsetsOf(group)])),
    }
  }

  /** Notes that the topic does not exist. Throws Violation unless a client deleted it. */
  gone(topic: TopicShadow): void {
    const { incarnation } = topic
    if (incarnation !== null) {
      if (!incarnation.mayBeGone) {
        throw new Violation('lost topic', `${topic.name} is gone, and nobody deleted it`)
      }
      incarnation.isGone = true
    }
    topic.state = 'absent'
    topic.incarnation = null
  }

  /** Notes that the topic exists with this id. */
  found(topic: TopicShadow, id: Uuid, partitionCount: number): void {
    topic.state = 'present'
    if (topic.incarnation?.id === id) return
    if (topic.incarnation !== null) this.gone(topic)
    topic.state = 'present'
    const { name, attempted, mayComeLate } = topic
    topic.incarnation = this.incarnate(name, id, partitionCount, attempted, !mayComeLate)
  }

  /** Notes that the page cache was lost. */
  mayHaveLostTails(): void {
    for (const { partitions, committed } of this.incarnations()) {
      for (const partition of partitions) partition.mayHaveLostTail = true
      if (this.flush.kind === 'beforeAck') continue
      for (const offsets of committed.values()) for (const one of offsets) one.mayBeOlder = true
    }
  }

  /** Notes that the node stopped cleanly. */
  settled(): void {
    for (const { partitions } of this.incarnations()) {
      for (const partition of partitions) partition.settled()
    }
  }
}
