import { COORDINATOR_TOPICS } from '../metadata/index.ts'

/** Topics that the cluster itself writes; clients may read them. */
const INTERNAL_TOPICS: ReadonlySet<string> = new Set(COORDINATOR_TOPICS)

export function isInternalTopic(name: string): boolean {
  return INTERNAL_TOPICS.has(name)
}

/**
 * The partitions that a request has named so far. It avoids keys such as `name/index`: V8 hashes a
 * very long string by its length alone, so it would copy each key and compare it with all others.
 */
export class TopicPartitionSet {
  readonly #byTopic = new Map<string, Set<number>>()

  /** Returns false if the partition was named before. */
  add(topic: string, index: number): boolean {
    const indexes = this.#byTopic.get(topic) ?? new Set()
    if (indexes.has(index)) return false
    this.#byTopic.set(topic, indexes.add(index))
    return true
  }
}
