import type { TopicPartition } from '#foundation/base'
import { DELAYED_SUFFIX } from '../job-queue-names.ts'
import type { GroupRef } from './groups.ts'

/**
 * The queue whose delayed jobs this group moves; null for any other group.
 *
 * @param partitions those that the group reads
 */
export function queueDelayedBy(
  { group, kind }: GroupRef,
  partitions: readonly TopicPartition[],
): string | null {
  const isMover =
    kind === 'consumer' &&
    group.endsWith(DELAYED_SUFFIX) &&
    partitions.every(({ topic }) => topic === group)
  return isMover ? group.slice(0, -DELAYED_SUFFIX.length) : null
}
