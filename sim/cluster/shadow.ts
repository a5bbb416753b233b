import type { Uuid } from '#foundation/base'
import type { Decoded } from '#kafka/codec'
import type { MetadataResponse } from '#kafka/protocol'
import { CommittedOffset, GROUPS, MADE_UP_OFFSET } from '../storage/group-shadow.ts'
import { PartitionShadow } from '../storage/partition-shadow.ts'
import type { FlushMode } from '../storage/profile.ts'
import { Violation } from '../violation.ts'
import { Producer } from './producer.ts'

/** The topics that clients create, with their partition counts. */
export const TOPICS: ReadonlyMap<string, number> = new Map([
  ['apples', 2],
  ['pears', 1],
])
const PRODUCERS = 3
/** No record that was acknowledged with acks=all may be lost. */
const NOTHING_LOST: FlushMode = { kind: 'beforeAck', explicit: true }

/** A partition's leader and replicas, from the newest metadata that a client has seen. */
export interface Leadership {
  leaderId: number
  leaderEpoch: number
  replicas: readonly number[]
}

/** A topic name, and the topic that has it now. */
export interface TopicName {
  readonly name: string
  readonly partitionCount: number
  /** By group and partition. Kafka stores committed offsets by topic name, not by id. */
  readonly committed: ReadonlyMap<string, readonly CommittedOffset[]>
  /** Null if no such topic is known to exist. */
  topic: TopicShadow | null
  isBusy: boolean
}

/** A topic between its creation and its deletion. */
export interface TopicShadow {
  readonly name: string
  readonly id: Uuid
  readonly partitions: readonly PartitionShadow[]
  readonly leaderships: readonly Leadership[]
  /** By group and partition. */
  readonly committed: ReadonlyMap<string, readonly CommittedOffset[]>
  /** A client has sent DeleteTopics for it. */
  mayBeGone: boolean
  isGone: boolean
}

/** One partition of a topic that exists. */
export interface Target {
  readonly topic: TopicShadow
  readonly partition: PartitionShadow
  readonly index: number
  readonly leadership: Leadership
}

/** The model that the cluster is checked against: all that its clients have sent and seen. */
export class ClusterShadow {
  readonly names: readonly TopicName[]
  producers: readonly Producer[]
  readonly nodeIds: readonly number[]
  /** Topics are deleted in this run. */
  mayDelete = false
  /** The topics that clients create have `preallocate=true`. */
  preallocates = false
  /** Bits flip in this run, so a fetch may get CORRUPT_MESSAGE until they are repaired. */
  mayRot = false
  /** The coordinator of each group, or null if it is not known yet. */
  readonly coordinators = new Map<string, number | null>(GROUPS.map((group) => [group, null]))
  readonly #leaders = new Map<string, number>()
  readonly #goneIds = new Set<Uuid>()
  readonly #producerIds = new Set<number>()
  readonly #promise: FlushMode
  #nextBatchId = 1
  #nextCommit = MADE_UP_OFFSET

  /** @param promise says which acknowledged records the profile's faults may lose */
  constructor(
    topics: ReadonlyMap<string, number>,
    nodeIds: readonly number[],
    promise: FlushMode = NOTHING_LOST,
  ) {
    this.nodeIds = nodeIds
    this.#promise = promise
    this.names = [...topics].map(([name, partitionCount]) => {
      const committed = new Map(
        GROUPS.map((group) => [group, committedOf(group, name, partitionCount)]),
      )
      return { name, partitionCount, committed, topic: null, isBusy: false }
    })
    this.producers = Array.from({ length: PRODUCERS }, () => new Producer())
  }

  newBatchId(): number {
    return this.#nextBatchId++
  }

  /** An offset to commit that nobody has committed before. */
  newCommit(): number {
    return this.#nextCommit++
  }

  claimProducerId(id: number): void {
    if (this.#producerIds.has(id)) {
      throw new Violation('producer id', `${id} was given to two producers`)
    }
    this.#producerIds.add(id)
  }

  /** A view with only this producer, so that an operation resends its batches. */
  withProducer(producer: Producer): ClusterShadow {
    const view = Object.create(this) as ClusterShadow
    view.producers = [producer]
    return view
  }

  get topics(): TopicShadow[] {
    return this.names.flatMap(({ topic }) => topic ?? [])
  }

  /** Partitions of topics that exist. */
  targets(): Target[] {
    return this.topics.flatMap((topic) =>
      topic.partitions.map((partition, index) => {
        return { topic, partition, index, leadership: topic.leaderships[index] as Leadership }
      }),
    )
  }

  /**
   * Takes in a Metadata response. It may be stale, but must not name a second leader for an epoch.
   */
  learn(answer: Decoded<typeof MetadataResponse>): void {
    for (const found of answer.topics) {
      const name = this.names.find((candidate) => candidate.name === found.name)
      if (name === undefined || found.errorCode !== 0) continue
      const topic = this.created(name, found.topicId)
      if (topic === null) continue
      for (const partition of found.partitions) this.#learn(topic, partition)
    }
  }

  /** Notes that a topic with this name and id exists. Returns null if that id was deleted. */
  created(name: TopicName, id: Uuid): TopicShadow | null {
    if (this.#goneIds.has(id)) return null
    if (name.topic?.id === id) return name.topic
    if (name.topic !== null) this.gone(name.topic, `is ${id}`)
    name.topic = shadowOf(name, id, this.#promise)
    return name.topic
  }

  /** Notes that the topic no longer exists. Throws Violation unless a client deleted it. */
  gone(topic: TopicShadow, news: string): void {
    if (!topic.mayBeGone) {
      throw new Violation(
        'lost topic',
        `${topic.name} was ${topic.id} and ${news}, and nobody deleted it`,
      )
    }
    topic.isGone = true
    this.#goneIds.add(topic.id)
    for (const name of this.names) if (name.topic === topic) name.topic = null
    for (const producer of this.producers) producer.forget(topic.partitions)
  }

  #learn(
    topic: TopicShadow,
    found: Decoded<typeof MetadataResponse>['topics'][number]['partitions'][number],
  ): void {
    const { partitionIndex, leaderId, leaderEpoch, replicaNodes } = found
    const leadership = topic.leaderships[partitionIndex]
    if (leadership === undefined) return
    if (leaderId >= 0) {
      const key = `${topic.name}-${partitionIndex} (${topic.id}) in epoch ${leaderEpoch}`
      const other = this.#leaders.get(key) ?? leaderId
      if (other !== leaderId) {
        throw new Violation('two leaders', `${key}: ${other} and ${leaderId}`)
      }
      this.#leaders.set(key, leaderId)
    }
    if (leaderEpoch < leadership.leaderEpoch) return
    leadership.leaderId = leaderId
    leadership.leaderEpoch = leaderEpoch
    leadership.replicas = replicaNodes
  }
}

function committedOf(group: string, name: string, partitionCount: number): CommittedOffset[] {
  return Array.from(
    { length: partitionCount },
    (_, index) => new CommittedOffset(`${group} on ${name}-${index}`),
  )
}

function shadowOf(
  { name, partitionCount, committed }: TopicName,
  id: Uuid,
  promise: FlushMode,
): TopicShadow {
  const each = <T>(make: (index: number) => T): T[] =>
    Array.from({ length: partitionCount }, (_, index) => make(index))
  return {
    name,
    id,
    partitions: each((index) => new PartitionShadow(`${name}-${index}`, promise)),
    leaderships: each(() => ({ leaderId: -1, leaderEpoch: -1, replicas: [] })),
    committed,
    mayBeGone: false,
    isGone: false,
  }
}
