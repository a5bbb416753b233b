/**
 * Recognizes the coordinators' internal topics, and has a set for finding duplicate partitions in a
 * request.
 */
import { COORDINATOR_TOPICS } from '#kafka/metadata'

/** Topics that the cluster itself writes; clients may read them. */
const INTERNAL_TOPICS: ReadonlySet<string> = new Set(COORDINATOR_TOPICS)

export function isInternalTopic(name: string): boolean {
  return INTERNAL_TOPICS.has(name)
}

/**
 * A set of topic partitions, for detecting duplicates in a request. It avoids string keys such as
 * `name/index`: V8 hashes a very long string by its length alone, so all keys with a very long
 * topic name would collide, and each would be copied and compared with all others.
 */
export class TopicPartitionSet {
  readonly #byTopic = new Map<string, Set<number>>()

  /** Adds the partition. Returns false if it was already in the set. */
  add(topic: string, index: number): boolean {
    const indexes = this.#byTopic.get(topic) ?? new Set()
    if (indexes.has(index)) return false
    this.#byTopic.set(topic, indexes.add(index))
    return true
  }
}
