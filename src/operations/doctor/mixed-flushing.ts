/**
 * Finds topics that are acknowledged without a flush while `__consumer_offsets` is flushed. After a
 * power cut, a program that writes to such a topic can resume past input whose output was lost.
 * Pure.
 */
import { OFFSETS_TOPIC } from '#kafka/metadata'
import { isFlushedBeforeAck } from './facts/topic-facts.ts'
import type { Racks, TopicFacts } from './facts/topic-facts.ts'

interface MixedFlushing {
  /** The topics that acknowledge from the page cache. */
  readonly topics: readonly string[]
  readonly problem: string
  readonly advice: string
}

/** Null unless `topics` has `__consumer_offsets`, that flushes, and another topic does not. */
export function findMixedFlushing(
  topics: readonly TopicFacts[],
  racks: Racks,
): MixedFlushing | null {
  const known = topics.filter((it) => !it.areSettingsHidden)
  const offsets = known.find(({ topic }) => topic === OFFSETS_TOPIC)
  if (offsets === undefined) return null
  const isFlushed = offsets.partitions.some((it) => isFlushedBeforeAck(offsets, it, racks))
  const unflushed = known.filter(
    (topic) =>
      !topic.isInternal && topic.partitions.some((it) => !isFlushedBeforeAck(topic, it, racks)),
  )
  if (!isFlushed || unflushed.length === 0) return null
  const { flushBeforeAck } = offsets
  const who = flushBeforeAck === null ? 'a program' : 'a program without transactions'
  const setting = flushBeforeAck === null ? 'flush.messages=1' : 'flush.before.ack=true'
  return {
    topics: unflushed.map(({ topic }) => topic),
    problem: `The offsets of all groups are flushed at once. After a power cut of all nodes, ${who} that writes to an unflushed topic can resume past input whose output is lost`,
    advice: `Flush what such a program writes: 'highwater config set topic <topic> ${setting}'`,
  }
}
