/** Partitions that have records and a reader, and whose offset does not move. Pure. */
import { formatAgo, partitionName } from '../../base/index.ts'
import { readAndSkip } from './commands.ts'
import { figure, namesOf } from './finding.ts'
import type { Case, Finding } from './finding.ts'
import type { Backlog } from './observe.ts'
import { conditions, lastedMs } from './watch.ts'
import type { Watch } from './watch.ts'

/** True if a partition has not moved for long, but has had a reader for only a part of that time. */
export function mayStandStill(watch: Watch, patienceMs: number): boolean {
  const hasChanged = watch.flows.some(({ hasNewMembers }) => hasNewMembers)
  return watch.last.backlogs.some((it) => {
    const readMs = lastedMs(watch, conditions.still(it)) ?? 0
    const isUnmoved = (lastedMs(watch, conditions.unmoved(it)) ?? 0) >= patienceMs
    return isUnmoved && readMs < patienceMs && (readMs > 0 || hasChanged)
  })
}

export function standstill({ watch, patienceMs, connection }: Case): Finding[] {
  const { last, flows } = watch
  const stillMs = (it: Backlog): number => lastedMs(watch, conditions.still(it)) ?? -1
  const still = last.backlogs
    .filter((it) => stillMs(it) >= patienceMs && !it.isPending)
    .sort((a, b) => stillMs(b) - stillMs(a))
  const [first] = still
  if (first === undefined) return []
  const { kind, members } = last.group
  // It may have begun before the first look. And a sentence that counts seconds cannot be read.
  const time = `${formatAgo(patienceMs)} or more`
  const before = flows.findLast(({ atMs }) => last.atMs - atMs >= patienceMs) ?? flows[0]
  const othersMove = (flows.at(-1)?.done ?? 0) > (before?.done ?? 0)
  if (still.length > 1 && !othersMove) {
    if (members.length === 0) return []
    const verb = kind === 'share' ? 'finished' : 'committed'
    const reason = `its members have ${verb} nothing for ${time}`
    const advice =
      'Look at their logs: they may be paused, wait for another system, or commit less often than that.'
    return [{ cause: 'no-commits', reason, isSettled: true, advice }]
  }
  const { topic, partition, position: offset } = first
  const place = { topic, partition, offset }
  const name = partitionName(first)
  const reader = last.partitions.find((it) => partitionName(it) === name)
  const log = reader?.clientId
    ? `the log of ${reader.clientId} on ${reader.host}`
    : "the consumers' logs"
  const advice = [
    ...(members.length === 0 ? ['It has no members at this moment.'] : []),
    kind === 'share'
      ? 'A member has not finished this record. The queue gives it up after its last allowed delivery.'
      : `Look at the record, and at ${log}. If the record cannot be processed, stop the members and skip it.`,
    ...(othersMove && kind !== 'share'
      ? ['A slow consumer may also be busy with its other partitions.']
      : []),
    ...(first.stableEnd < first.end && first.hasRecords === null
      ? [`The group may also wait for the open transaction at offset ${figure(first.stableEnd)}.`]
      : []),
    ...(first.end - offset === 1 && first.hasRecords === null
      ? ['This offset could not be read, and may only be the marker of a transaction.']
      : []),
    ...(still.length > 1 ? [`Standing still too: ${namesOf(still.slice(1))}.`] : []),
  ]
  return [
    {
      cause: 'standstill',
      reason: `${name} has stood still at offset ${figure(offset)} for ${time}${othersMove ? ', while the group moves on' : ''}`,
      isSettled: true,
      advice: advice.join(' '),
      place,
      commands: readAndSkip(last.group, place, connection),
    },
  ]
}
