/**
 * Finds what a group leaves unread because its members subscribe to different topics. Pure.
 *
 * In a classic group one member assigns the partitions. kafkajs then assigns only that member's own
 * topics, also to members that have not subscribed to them and so drop them (tulios/kafkajs#1040).
 */
import { PartitionMap } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import type { GroupDescription } from '../admin/group-description.ts'
import type { GroupSummary } from '../admin/groups.ts'

/** The other groups are assigned by the broker, or have no settled assignment of partitions. */
export function isAssignedByMember({
  kind,
  state,
  protocolType,
}: GroupSummary | GroupDescription): boolean {
  return kind === 'classic' && state === 'Stable' && protocolType === 'consumer'
}

/**
 * The topics that only some members subscribe to, and of which none of them has a partition, or
 * another member has one. They need not exist.
 */
export function misassignedTopics(group: GroupDescription): string[] {
  const { members } = group
  if (!isAssignedByMember(group)) return []
  const subscribers = new Map<string, number>()
  const [read, dropped] = [new Set<string>(), new Set<string>()]
  for (const { topics, partitions } of members) {
    // Its subscription could not be decoded.
    if (topics.length === 0) return []
    const own = new Set(topics)
    for (const topic of own) subscribers.set(topic, (subscribers.get(topic) ?? 0) + 1)
    for (const { topic } of partitions) (own.has(topic) ? read : dropped).add(topic)
  }
  return [...subscribers]
    .filter(([topic, count]) => count < members.length && (!read.has(topic) || dropped.has(topic)))
    .map(([topic]) => topic)
}

/** The partitions of {@link misassignedTopics} that exist, and that no subscriber has. */
export function misassignedPartitions(look: {
  readonly group: GroupDescription
  readonly partitions: ReadonlyArray<TopicPartition & { readonly end: number | null }>
}): TopicPartition[] {
  const topics = new Set(misassignedTopics(look.group))
  if (topics.size === 0) return []
  const read = PartitionMap.of(
    look.group.members.flatMap((it) =>
      it.partitions.filter(({ topic }) => it.topics.includes(topic)),
    ),
  )
  return look.partitions.filter((it) => topics.has(it.topic) && it.end !== null && !read.get(it))
}
