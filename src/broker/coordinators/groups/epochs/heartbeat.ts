/**
 * Helpers for the heartbeats of consumer, share and streams groups: run a heartbeat's stages in
 * order, limit the size of subscriptions, and choose the interval until the next heartbeat.
 */
import type { Action } from '../../runtime/index.ts'
import type { GroupStep } from '../kind.ts'

/**
 * Runs the stages of one decision in order, so that each sees the records of those before it in the
 * state. A stage that follows no new record stays in the same step.
 *
 * @param failed is called instead of the remaining stages if records could not be appended
 */
export function inSteps(
  step: GroupStep,
  stages: readonly Action<GroupStep>[],
  failed: (step: GroupStep, errorCode: number) => void,
): void {
  for (const [index, stage] of stages.entries()) {
    if (step.records.length > 0) {
      return step.afterAppend((next, errorCode) =>
        errorCode === 0 ? inSteps(next, stages.slice(index), failed) : failed(next, errorCode),
      )
    }
    stage(step)
  }
}

/** Explains an UNKNOWN_SERVER_ERROR from the log. */
export const UNWRITTEN =
  "Cannot write the group's records: they may be larger than max.message.bytes of __consumer_offsets."

// What one member may ask for. docs/reference/limits.md states the same.

/** Named by a member, or matched by a regular expression. The list must fit into one record. */
const TOPICS_MAX = 20_000
const TOPIC_CHARACTERS_MAX = 500_000

/** Different regular expressions in one group. */
export const REGEXES_MAX = 1_000

/** Returns null if the list is within the limits, otherwise the end of an error message. */
export function excessOf(names: readonly string[]): string | null {
  const length = names.reduce((sum, name) => sum + name.length, 0)
  if (names.length <= TOPICS_MAX && length <= TOPIC_CHARACTERS_MAX) return null
  return `${names.length} topics whose names have ${length} characters: allowed are ${TOPICS_MAX} topics and ${TOPIC_CHARACTERS_MAX} characters`
}

// A member learns of its partitions only in the answer to a heartbeat, and each answer says when to
// send the next. Apache Kafka always names the same interval. Here a member that waits for something
// is asked to come back sooner.

const HURRIED_MS_MIN = 100
/** However many of its members wait, a group sends at most 1,000 hurried heartbeats a second. */
const MS_PER_MEMBER = 1
/**
 * The interval as a fraction of the time already waited, so that a long wait costs few heartbeats.
 */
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

const STABLE_MS_MIN = 1_000
/** So the faster pace stops at 20 heartbeats a second for each kind and partition of the log. */
const STABLE_MS_PER_MEMBER = 50

/**
 * The interval for a member that waits for nothing. It is shorter than the default while there are
 * few members, unless somebody has chosen an interval.
 *
 * @param memberCount of all groups of this kind in the partition
 */
export function usualIntervalMs(
  { config }: GroupStep,
  type: 'consumer' | 'streams',
  groupId: string,
  memberCount: number,
): number {
  const settings = config.settingsOf(groupId)
  const configuredMs = settings.get(`${type}.heartbeat.interval.ms`)
  const isChosen =
    settings.isSet(`${type}.heartbeat.interval.ms`) ||
    config.settings().isSet(`group.${type}.min.heartbeat.interval.ms`)
  if (isChosen) return configuredMs
  return Math.min(configuredMs, Math.max(STABLE_MS_MIN, memberCount * STABLE_MS_PER_MEMBER))
}
