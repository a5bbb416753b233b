/**
 * When a member shall send its next heartbeat.
 *
 * A partition moves in two waits: its owner must hear that it is to give it up, and then the new
 * owner must hear that it is free. The second is short, because a waiting member is hurried. The first
 * depends on an interval that was named before there was any news, so small groups beat faster all
 * the time, unless somebody has chosen an interval.
 *
 * Holding the answer back until there is news would need no heartbeats at all. But a connection
 * serves one request at a time, so the member's commits would wait behind it.
 */
import { hurriedIntervalMs } from '../epochs/interval.ts'
import type { GroupStep } from '../kind.ts'
import type { ConsumerGroup, Member } from './group.ts'
import { ConsumerGroups } from './stored.ts'
import { nextTargetInMs } from './target.ts'

const STABLE_MS_MIN = 1_000
/**
 * For each member of any group in this partition of the log. So the faster pace stops at 20
 * heartbeats a second for each partition, however many groups there are.
 */
const STABLE_MS_PER_MEMBER = 50

export function heartbeatIntervalMs(step: GroupStep, group: ConsumerGroup, member: Member): number {
  const usualMs = usualIntervalMs(step, group.groupId)
  const hurried = (wait: Parameters<typeof hurriedIntervalMs>[2]): number =>
    hurriedIntervalMs(usualMs, group.members.size, wait)
  const dueInMs = nextTargetInMs(step, group)
  if (dueInMs !== null) return hurried({ dueInMs })
  const search = group.searches.get(member.profile.regex)
  if (search?.isRunning === true) return hurried({ waitedMs: step.nowMs - search.beganAtMs })
  if (group.isReconciled(member)) return usualMs
  return hurried({ waitedMs: step.nowMs - group.epochs.assignedAtMs })
}

function usualIntervalMs({ config, state }: GroupStep, groupId: string): number {
  const settings = config.settingsOf(groupId)
  const configuredMs = settings.get('consumer.heartbeat.interval.ms')
  const isChosen =
    settings.isSet('consumer.heartbeat.interval.ms') ||
    config.settings().isSet('group.consumer.min.heartbeat.interval.ms')
  if (isChosen) return configuredMs
  const { memberCount } = state.of(ConsumerGroups)
  return Math.min(configuredMs, Math.max(STABLE_MS_MIN, memberCount * STABLE_MS_PER_MEMBER))
}
