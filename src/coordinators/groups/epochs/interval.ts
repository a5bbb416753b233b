/**
 * A member learns of its partitions only in the answer to a heartbeat, and each answer says when to
 * send the next. Apache Kafka always names the same interval. Here a member that waits for something
 * is asked to come back sooner.
 */

const HURRIED_MS_MIN = 100
/** However many of its members wait, a group sends at most 1,000 hurried heartbeats a second. */
const MS_PER_MEMBER = 1
/** A long wait grows by at most this part of itself, and costs few heartbeats. */
const PART_OF_WAIT = 1 / 8

/**
 * The interval for a member that waits: for a known time, or for another member. Never more than
 * `usualMs`.
 */
export function hurriedIntervalMs(
  usualMs: number,
  memberCount: number,
  wait: { readonly dueInMs: number } | { readonly waitedMs: number },
): number {
  const paceMs = Math.max(HURRIED_MS_MIN, memberCount * MS_PER_MEMBER)
  // Whole paces, or all members would come back in the same millisecond.
  const wantedMs =
    'dueInMs' in wait
      ? Math.ceil(wait.dueInMs / paceMs) * paceMs
      : Math.ceil(wait.waitedMs * PART_OF_WAIT)
  return Math.min(usualMs, Math.max(paceMs, wantedMs))
}
