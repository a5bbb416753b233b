/**
 * Diagnoses why a group lags, from observations of the group alone. Pure.
 *
 * A consumer's progress shows only when it commits, and healthy groups rebalance and wait for
 * transactions too. So most causes count only after they have lasted for a few commit intervals.
 */
import { formatAgo, partitionName, someOf } from '#foundation/base'
import { queueDelayedBy } from '../admin/delay-group.ts'
import { totalLag, unknownLags, unreadRecords } from '../admin/lag.ts'
import { isOutboxGroup } from '../admin/outbox-group.ts'
import { commandLine, readAndSkip } from './commands.ts'
import { counted, figure, namesOf } from './finding.ts'
import type { Case, Finding } from './finding.ts'
import { longJobs, noWorkers, runsJobs, WAITING_JOBS } from './job-queues.ts'
import { notReady } from './not-ready.ts'
import { isRead, mayHaveRecords } from './observe.ts'
import type { Backlog, Observation } from './observe.ts'
import { paceOf } from './pace.ts'
import { crashLoop, mayBeCrashing, quietPartitions, standstill } from './standstill.ts'
import { misassignedPartitions } from './subscriptions.ts'
import { openTransactions, pendingOffsets } from './transaction-causes.ts'
import { conditions, lastedMs, watchedMs } from './watch.ts'
import type { Watch } from './watch.ts'

/** The default of `auto.commit.interval.ms`. */
export const COMMIT_INTERVAL_MS = 5_000
const INTERVALS = 3
/** A restart of one member makes up to two changes. */
const MEMBER_CHANGES_MIN = 4

export interface Diagnosis {
  /** How far the group is behind, and the first settled finding. */
  readonly sentence: string
  /** Somebody should act. */
  readonly isProblem: boolean
  /** The settled ones first. */
  readonly findings: readonly Finding[]
  readonly watchedMs: number
  /** The look was too short to settle a finding, or to tell how the group moves. */
  readonly needsLongerLook: boolean
}

/** How long a group must be watched for a whole diagnosis. */
export function patienceMs(commitIntervalMs: number): number {
  return INTERVALS * commitIntervalMs
}

/** @param connection the options that select the cluster, for the commands */
export function diagnose(
  watch: Watch,
  commitIntervalMs: number,
  connection: readonly string[] = [],
): Diagnosis {
  const given = { watch, patienceMs: patienceMs(commitIntervalMs), connection }
  const queue = queueDelayedBy(watch.last.group, watch.last.partitions)
  if (queue !== null) return diagnoseDelays(given, queue)
  if (isOutboxGroup(watch.last.group) && watch.last.group.members.length === 0)
    return diagnoseOutbox(given)
  const hasJobs = runsJobs(watch.last.group)
  const isShort = watchedMs(watch) < given.patienceMs || mayBeCrashing(watch, given.patienceMs)
  const causes = hasJobs ? CAUSES.filter((cause) => cause !== standstill) : CAUSES
  const seen = causes.flatMap((cause) => cause(given))
  const settled = seen.filter(({ isSettled }) => isSettled)
  const refused = refusedMember(given)
  const isBehind = watch.last.backlogs.some(mayHaveRecords)
  const quiet = hasJobs ? longJobs : quietPartitions
  const pace = isBehind && !isShort ? [...paceOf(given), ...quiet(given)] : []
  const known =
    settled.length > 0 ? [...settled, ...refused] : [...refused, ...onlyMarkers(given), ...pace]
  const findings = [...known, ...seen.filter(({ isSettled }) => !isSettled)]
  const [first] = known
  const isOpen = seen.length > settled.length || (settled.length === 0 && isBehind)
  return {
    sentence: `${lagOf(watch.last)}${first === undefined ? '' : `: ${first.reason}`}.`,
    isProblem: settled.length + refused.length > 0 || first?.cause === 'too-slow',
    findings,
    watchedMs: watchedMs(watch),
    needsLongerLook: isShort && isOpen,
  }
}

/** The lag of the group that moves a queue's delayed jobs says nothing. Only its members can be a problem. */
function diagnoseDelays(given: Case, queue: string): Diagnosis {
  const { group, partitions } = given.watch.last
  const count = unreadRecords(partitions)
  const problems = [noWorkers, rebalance, changingMembers]
    .flatMap((cause) => cause(given))
    .filter(({ isSettled }) => isSettled)
  const findings = problems.length === 0 && count > 0 ? [WAITING_JOBS] : problems
  const isPart = partitions.some(({ end }) => end === null)
  const jobs = `${isPart ? 'at least ' : ''}${counted(count, 'delayed job')}`
  const reason = findings[0] === undefined ? '' : `: ${findings[0].reason}`
  return {
    sentence: `Group ${group.group} holds ${jobs} of queue ${queue}${reason}.`,
    isProblem: problems.length > 0,
    findings,
    watchedMs: watchedMs(given.watch),
    needsLongerLook: false,
  }
}

function diagnoseOutbox({ watch, connection }: Case): Diagnosis {
  const { group } = watch.last.group
  const [store = '', , outbox] = group.split(':')
  const reason = 'it has no consumers, and its lag means nothing'
  const advice =
    'Keep the group and its offset: without them, messages can be published twice. To see what waits in the outbox:'
  const commands = [commandLine('store list', store, connection)]
  return {
    sentence: `Group ${group} records what the outbox ${outbox} of store ${store} has published: ${reason}.`,
    isProblem: false,
    findings: [{ cause: 'outbox-mark', reason, isSettled: true, advice, commands }],
    watchedMs: watchedMs(watch),
    needsLongerLook: false,
  }
}

/** In the order in which they explain each other. */
const CAUSES: ReadonlyArray<(given: Case) => Finding[]> = [
  noMembers,
  notReady,
  rebalance,
  differentSubscriptions,
  openTransactions,
  pendingOffsets,
  standstill,
  changingMembers,
  unassigned,
]

function hasOnlyMarkers({ backlogs, partitions }: Observation): boolean {
  return backlogs.length > 0 && backlogs.every(isRead) && unknownLags(partitions) === 0
}

function lagOf(look: Observation): string {
  const { partitions } = look
  const { group, kind } = look.group
  if (hasOnlyMarkers(look))
    return `${kind === 'share' ? 'Queue' : 'Group'} ${group} has read all committed records`
  const lag = totalLag(partitions)
  const records = `${unknownLags(partitions) > 0 ? 'at least ' : ''}${counted(lag ?? 0, 'record')}`
  if (kind === 'share')
    return `Queue ${group} has ${lag === null ? 'no known backlog' : `a backlog of ${records}`}`
  return `Group ${group} ${lag === null ? 'has no known lag' : `is ${records} behind`}`
}

function onlyMarkers({ watch: { last } }: Case): Finding[] {
  if (!hasOnlyMarkers(last)) return []
  const lag = figure(totalLag(last.partitions) ?? 0)
  return [
    {
      cause: 'only-markers',
      reason: `its lag of ${lag} counts only transaction markers or aborted records`,
      isSettled: true,
      advice: 'Many consumers commit beyond those only after the next record.',
    },
  ]
}

const NEVER_COMMITTED: Finding = {
  cause: 'no-members',
  reason: 'it has no members and no committed offset',
  isSettled: true,
  advice:
    'If its consumers should run, look at their log: they may fail on their first record. A watch names the partition if they keep coming back.',
}

function noMembers(given: Case): Finding[] {
  const { patienceMs, connection } = given
  const { last, flows } = given.watch
  const { group, members, isServed, protocolType } = last.group
  if (members.length > 0 || !isServed) return []
  if (last.partitions.length === 0 && protocolType === 'consumer') return [NEVER_COMMITTED]
  if (last.backlogs.every(isRead)) return []
  // Consumers that choose their own partitions commit without joining. One step may be a reset.
  const steps = flows.filter((it, index) => {
    const before = flows[index - 1]
    return before !== undefined && it.done > before.done && last.atMs - it.atMs <= patienceMs
  })
  if (steps.length > 1) return []
  // Its members have failed on that record, or were stopped so that it can be skipped.
  if (crashLoop(given).length > 0) return []
  const { oldest } = last
  const suspect = oldest
    ? `, and at its oldest unread record: offset ${figure(oldest.offset)} of ${partitionName(oldest)}. Skip it only if their log names it`
    : ''
  return [
    {
      cause: 'no-members',
      reason: 'it has no members',
      isSettled: true,
      advice: `Start its consumers. If they crash, look at their log${suspect}. Delete the group only if it is no longer used: consumers that choose their own partitions are no members.`,
      ...(oldest && { place: oldest }),
      commands: [
        // Nothing shows that a consumer has failed, so no command that is offered changes anything.
        ...(oldest ? readAndSkip(last.group, oldest, connection, ['--dry-run']) : []),
        commandLine('group delete', group, ['--dry-run', ...connection]),
      ],
    },
  ]
}

function rebalance({ watch, patienceMs }: Case): Finding[] {
  const forMs = lastedMs(watch, conditions.rebalance)
  if (forMs === null) return []
  const { state, kind, members, waits } = watch.last.group
  const isSettled = forMs >= patienceMs
  const late = members.filter(
    (it) => (lastedMs(watch, conditions.late(it)) ?? -1) >= (isSettled ? patienceMs : 0),
  )
  const lateIds = new Set<string | null>(late.map(({ memberId }) => memberId))
  const kept = waits.filter(({ heldBy }) => lateIds.has(heldBy))
  const fact = isSettled
    ? `its rebalance has not ended in ${formatAgo(patienceMs)}`
    : 'it is rebalancing'
  const finding = { cause: 'rebalance', isSettled } as const
  if (late.length > 0) {
    const who = someOf(late.map((it) => `${it.clientId} on ${it.host}`))
    const task = kept.length > 0 ? `give up ${namesOf(kept)}` : 'take up the new assignment'
    const ids = someOf(late.map(({ memberId }) => memberId))
    const advice = `Look at member ${ids}: it may be busy with records, or have stopped. Restart it, or wait until the coordinator removes it.`
    return [{ ...finding, reason: `${fact}, and waits for ${who} to ${task}`, advice }]
  }
  const awaited =
    state === 'PreparingRebalance' ? 'all members to join again' : "its leader's assignment"
  const advice =
    kind === 'classic'
      ? `It waits for ${awaited}, and the classic protocol does not tell which member is late. A member joins only when it polls, so it may just be busy with its last records. One that does not poll is removed after its max.poll.interval.ms.`
      : 'No one member holds it up. Look for members that come and go.'
  return [{ ...finding, reason: fact, advice }]
}

function differentSubscriptions({ watch, patienceMs }: Case): Finding[] {
  const forMs = lastedMs(watch, conditions.misassigned)
  if (forMs === null) return []
  return [
    {
      cause: 'different-subscriptions',
      reason: `its members subscribe to different topics, and none reads ${namesOf(misassignedPartitions(watch.last))}`,
      isSettled: forMs >= patienceMs,
      advice:
        'One member assigns all partitions, and some clients, such as kafkajs, then go only by its own topics. Give the consumers of each topic a group id of their own, or subscribe all members to the same topics. A topic that has just been created is assigned after metadata.max.age.ms.',
    },
  ]
}

function refusedMember({ watch }: Case): Finding[] {
  const { refusal } = watch.last.group
  if (refusal === undefined) return []
  const advice =
    'Give all clients an assignor of one name. To change the client library, as from kafkajs to librdkafka, stop all old members before you start the new ones.'
  return [{ cause: 'refused-member', reason: refusal, isSettled: true, advice }]
}

function changingMembers({ watch: { last, flows } }: Case): Finding[] {
  const changes = flows.filter(({ hasNewMembers }) => hasNewMembers)
  if (changes.length < MEMBER_CHANGES_MIN || last.backlogs.length === 0) return []
  return [
    {
      cause: 'changing-members',
      reason: `its members have changed ${changes.length} times while it was watched`,
      isSettled: true,
      advice:
        'Each change starts a rebalance. Unless this is a deployment, look for a consumer that crashes, or exceeds max.poll.interval.ms.',
    },
  ]
}

function unassigned({ watch, patienceMs, connection }: Case): Finding[] {
  const { backlogs, group } = watch.last
  const idleMs = (it: Backlog): number => lastedMs(watch, conditions.unassigned(it)) ?? -1
  const idle = backlogs.filter((it) => idleMs(it) >= 0)
  if (idle.length === 0) return []
  const read = new Set(
    group.members.flatMap((it) => [...it.topics, ...it.partitions.map(({ topic }) => topic)]),
  )
  const left = [...new Set(idle.map(({ topic }) => topic))].filter((topic) => !read.has(topic))
  const options = [...left.map((topic) => `--topic=${topic}`), ...connection]
  return [
    {
      cause: 'unassigned',
      reason: `no member reads ${namesOf(idle)}`,
      isSettled: idle.some((it) => idleMs(it) >= patienceMs),
      ...(left.length === 0
        ? { advice: 'Members notice new partitions only after their metadata.max.age.ms.' }
        : {
            advice: `No member subscribes to ${someOf(left)}. If that is intended, delete the offsets there.`,
            commands: [commandLine('group delete-offsets', group.group, options)],
          }),
    },
  ]
}
