/**
 * The representation of a group on which the assignors work. The partitions of all the group's
 * topics are numbered consecutively, topic after topic. Such a number is called a slot.
 */
import { isSameList } from '#foundation/base'
import type { Uuid } from '#foundation/base'
import { ascends, NO_PARTITIONS } from './assignment.ts'
import type { AssignableTopic, Assignment, Subscriber, TopicLookup } from './assignment.ts'

export interface Topic {
  /** Its place in {@link IndexedGroup.topics}. */
  readonly index: number
  readonly facts: AssignableTopic
  /** The slot of partition 0. */
  readonly first: number
  /** The slots that may be assigned, ascending. */
  readonly slots: readonly number[]
  /** The subscription that last named it, while the index is built. */
  namedBy: readonly Topic[] | null
}

export interface IndexedMember {
  readonly subscriber: Subscriber
  /** The topics of its subscription that exist. Members may share this list. */
  readonly topics: readonly Topic[]
  /** The slots of its last target that it may keep. */
  readonly held: readonly number[]
  /** Whether `held` is all of its last target. */
  readonly holdsAll: boolean
  /** Its new slots, in any order. The assignor fills this. */
  readonly slots: number[]
}

interface Subscription {
  readonly names: readonly string[]
  readonly topics: readonly Topic[]
}

export class IndexedGroup {
  readonly members: readonly IndexedMember[]
  readonly topics: Topic[] = []
  readonly #topicOf: TopicLookup
  readonly #byName = new Map<string, Topic | null>()
  readonly #byId = new Map<Uuid, Topic>()
  readonly #bySlot: Topic[] = []

  constructor(subscribers: readonly Subscriber[], topicOf: TopicLookup) {
    this.#topicOf = topicOf
    const known = new Map<string, Subscription>()
    let last: Subscription = { names: [], topics: [] }
    this.members = subscribers.map((subscriber) => {
      const names = subscriber.topics
      if (!isSameList(names, last.names)) {
        // Cheap, and good enough to find an equal list among a few different ones.
        const key = `${names.length} ${names[0]} ${names.at(-1)}`
        const like = known.get(key)
        if (like !== undefined && isSameList(names, like.names)) {
          last = like
          for (const topic of last.topics) topic.namedBy = last.topics
        } else known.set(key, (last = { names, topics: this.#resolve(names) }))
      }
      return this.#memberOf(subscriber, last.topics)
    })
  }

  get slotCount(): number {
    return this.#bySlot.length
  }

  topicAt(slot: number): Topic {
    return this.#bySlot[slot] as Topic
  }

  /** What an assignor returns, once it has filled the slots of all members. */
  targets(): Assignment[] {
    return this.members.map(({ subscriber, held, holdsAll, slots }) => {
      sortAscending(slots)
      return holdsAll && isSameList(slots, held) ? subscriber.target : this.#assignmentOf(slots)
    })
  }

  #resolve(names: readonly string[]): Topic[] {
    const topics: Topic[] = []
    for (const name of names) {
      const topic = this.#byName.getOrInsertComputed(name, () => this.#add(name))
      if (topic === null || topic.namedBy === topics) continue
      topic.namedBy = topics
      topics.push(topic)
    }
    return topics
  }

  #add(name: string): Topic | null {
    const facts = this.#topicOf(name)
    if (facts === undefined) return null
    const slots: number[] = []
    const topic = { index: this.topics.length, facts, first: this.slotCount, slots, namedBy: null }
    for (let partition = 0; partition < facts.partitionCount; partition++) {
      if (isAssignable(facts, partition)) slots.push(topic.first + partition)
      this.#bySlot.push(topic)
    }
    this.topics.push(topic)
    this.#byId.set(facts.id, topic)
    return topic
  }

  #memberOf(subscriber: Subscriber, topics: readonly Topic[]): IndexedMember {
    const held: number[] = []
    let count = 0
    subscriber.target.forEach((partitions, topicId) => {
      count += partitions.length
      const topic = this.#byId.get(topicId)
      if (topic?.namedBy !== topics) return
      for (const partition of partitions) {
        if (isAssignable(topic.facts, partition)) held.push(topic.first + partition)
      }
    })
    sortAscending(held)
    return { subscriber, topics, held, holdsAll: held.length === count, slots: [] }
  }

  #assignmentOf(slots: readonly number[]): Assignment {
    if (slots.length === 0) return NO_PARTITIONS
    const assignment = new Map<Uuid, readonly number[]>()
    for (let from = 0, end = 0; from < slots.length; from = end) {
      const { facts, first } = this.topicAt(slots[from] as number)
      while (end < slots.length && (slots[end] as number) < first + facts.partitionCount) end++
      assignment.set(
        facts.id,
        slots.slice(from, end).map((slot) => slot - first),
      )
    }
    return assignment
  }
}

function isAssignable({ partitionCount, assignable }: AssignableTopic, partition: number): boolean {
  return partition >= 0 && partition < partitionCount && (assignable?.has(partition) ?? true)
}

/** Most lists are in order already, and looking is much cheaper than sorting. */
function sortAscending(slots: number[]): void {
  if (!ascends(slots)) slots.sort((a, b) => a - b)
}
