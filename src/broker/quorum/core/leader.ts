/** The leader tracks replicas by their fetches, commits, and resigns if it loses the majority. */
import { msUntilNextMultiple } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import { addressOf, otherVoters } from '../network/peers.ts'
import { compareLogs } from './log-shape.ts'
import type {
  LeaderAndEpoch,
  FetchCore,
  FetchReply,
  QuorumState,
  ReplicaProgress,
} from './state.ts'
import type { RoleOf, StepContext } from './step-context.ts'
import { fetchTimeoutMs } from './timeouts.ts'
import {
  fetchRefusal,
  leaderHighWatermark,
  leaderErrorCode,
  observe,
  replicaName,
  resign,
} from './transitions.ts'
import { onChangeCommitted } from './voter-changes.ts'
import { isMajority, isVoter, majorityEnd } from './voters.ts'
import type { ReplicaKey } from './voters.ts'

/** A leader resigns after this many fetch timeouts without a majority fetching (KAFKA-15489). */
const CHECK_QUORUM_TIMEOUTS = 1.5
/** After this many fetch timeouts without a refused append, the full-disk timer restarts. */
const FULL_DISK_PAUSE_TIMEOUTS = 3
/** Observers that were silent for so long are forgotten. */
const OBSERVER_FORGOTTEN_MS = 5 * 60 * 1000

type LeaderRole = RoleOf<'leader'>

/** A fetch is also an acknowledgement: the voter has flushed everything below the fetch offset. */
export function onFetchAsked(context: StepContext, token: number, request: FetchCore): void {
  const { replica, epoch, offset, lastEpoch, maxWaitMs } = request
  const refuse = (errorCode: number): void =>
    context.answer(token, fetchRefusal(context.state, errorCode))
  const isPossible = lastEpoch >= 0 && lastEpoch <= epoch && offset >= 0 && maxWaitMs >= 0
  if (!isPossible) return refuse(errorCodes.INVALID_REQUEST)
  const errorCode = leaderErrorCode(context.state, epoch)
  if (errorCode !== errorCodes.NONE) return refuse(errorCode)
  const comparison = compareLogs(context.state.log, offset, lastEpoch)
  if (comparison.kind !== 'valid') {
    noteFetch(context, replica, null)
    return context.answer(token, {
      ...fetchReply(context.state, offset),
      read: null,
      diverging: comparison.kind === 'diverging' ? comparison.end : null,
      snapshot: comparison.kind === 'snapshot' ? comparison.id : null,
    })
  }
  noteFetch(context, replica, offset)
  commit(context)
  const role = context.role('leader')
  // This fetch may have committed the leader's own removal from the voter set.
  if (role === null) return refuse(errorCodes.NOT_LEADER_OR_FOLLOWER)
  const parked = {
    token,
    ...request,
    deadlineMs: context.nowMs + msUntilNextMultiple(context.nowMs, maxWaitMs),
  }
  if (isFetchDue(context, parked)) context.answer(token, fetchReply(context.state, offset))
  else context.setRole('leader', { parked: [...role.parked, parked] })
}

function fetchReply(state: QuorumState, offset: number): FetchReply & { readonly kind: 'fetch' } {
  const { log } = state
  const read = offset < log.end ? { offset, offsetEnd: log.end } : null
  return {
    ...fetchRefusal(state, errorCodes.NONE),
    highWatermark: leaderHighWatermark(state),
    read,
  }
}

function isFetchDue(
  { state, nowMs }: StepContext,
  { offset, highWatermark, deadlineMs }: LeaderRole['parked'][number],
): boolean {
  const known = leaderHighWatermark(state) ?? -1
  return offset < state.log.end || known > highWatermark || deadlineMs <= nowMs
}

/** Answers waiting fetches that have new records or a higher high watermark, or have timed out. */
export function wakeFetches(context: StepContext): void {
  const role = context.role('leader')
  if (role === null || role.parked.length === 0) return
  const due = role.parked.filter((parked) => isFetchDue(context, parked))
  if (due.length === 0) return
  context.setRole('leader', { parked: role.parked.filter((parked) => !due.includes(parked)) })
  for (const { token, offset } of due) context.answer(token, fetchReply(context.state, offset))
}

/** Records a replica's progress. `offset` is null if its log diverges or it needs a snapshot. */
export function noteFetch(context: StepContext, key: ReplicaKey, offset: number | null): void {
  const { state, nowMs } = context
  const role = context.role('leader')
  if (role === null || key.id < 0 || key.id === state.self.id) return
  const name = replicaNameIn(state, key)
  const { end } = state.log
  const known = role.replicas.get(name)
  const caughtUpMs =
    offset === null
      ? null
      : offset >= end
        ? nowMs
        : known !== undefined && offset >= known.leaderEndAtLastFetch
          ? known.lastFetchMs
          : null
  const replica: ReplicaProgress = {
    key,
    end: offset === null ? (known?.end ?? null) : Math.max(offset, known?.end ?? 0),
    lastFetchMs: nowMs,
    lastCaughtUpMs: caughtUpMs ?? known?.lastCaughtUpMs ?? null,
    leaderEndAtLastFetch: end,
  }
  context.setRole('leader', { replicas: new Map([...role.replicas, [name, replica]]) })
}

/** When the leader last heard a node, as a replica or as its silent predecessor; null: never. */
export function heardMs({ role, silentLeader }: QuorumState, nodeId: number): number | null {
  if (role.name !== 'leader') return null
  const fetchedMs = [...role.replicas.values()].flatMap(({ key, lastFetchMs }) =>
    key.id === nodeId ? (lastFetchMs ?? []) : [],
  )
  if (fetchedMs.length > 0) return Math.max(...fetchedMs)
  return silentLeader?.id === nodeId ? silentLeader.heardMs : null
}

/** With kraft.version 0 the voter set has no directory ids, so the node id identifies a voter. */
function replicaNameIn({ voters }: QuorumState, key: ReplicaKey): string {
  const voter = voters.find(({ id }) => id === key.id)
  return voter !== undefined && isVoter([voter], key) ? replicaName(voter) : replicaName(key)
}

/**
 * Advances the high watermark to what a majority has on disk, but only beyond the epoch's first
 * record: what older epochs left behind is committed by a record of this one (KAFKA-12619, Raft
 * 5.4.2). It never falls.
 */
export function commit(context: StepContext): void {
  const { state } = context
  const role = context.role('leader')
  if (role === null || state.voters.length === 0) return
  const ends = state.voters.map((voter) =>
    voter.id === state.self.id && isVoter([voter], state.self)
      ? state.log.durableEnd
      : (role.replicas.get(replicaName(voter))?.end ?? 0),
  )
  const reached = Math.min(majorityEnd(ends), state.log.end)
  const known = state.highWatermark ?? 0
  if (reached <= role.epochStart || reached <= known) return
  context.set({ highWatermark: reached, leaderlessEpochs: 0 })
  context.do({ kind: 'commit', highWatermark: reached })
  wakeFetches(context)
  onChangeCommitted(context)
  const isCommitted = (state.controlHistory.at(-1)?.offsetEnd ?? 0) <= reached
  if (isCommitted && !isVoter(context.state.voters, state.self)) resign(context)
}

/** When the leader must resign unless more voters fetch; Infinity for a single voter. */
export function checkQuorumAtMs(state: QuorumState, role: LeaderRole): number {
  const { voters, self } = state
  const seen = voters.map((voter) =>
    voter.id === self.id && isVoter([voter], self)
      ? Infinity
      : (role.replicas.get(replicaName(voter))?.lastFetchMs ?? role.sinceMs),
  )
  // A majority has fetched at or after `majorityEnd(seen)`.
  return majorityEnd(seen) + CHECK_QUORUM_TIMEOUTS * fetchTimeoutMs(state)
}

export function tickLeader(context: StepContext): void {
  const { state, nowMs } = context
  const role = context.role('leader')
  if (role === null) return
  if (nowMs >= checkQuorumAtMs(state, role)) return resign(context)
  wakeFetches(context)
  forgetObservers(context)
  sendBeginEpoch(context)
}

/**
 * The leader's disk was too full for a batch. Such a leader blocks all failovers in the cluster,
 * and check-quorum does not notice. So it resigns after one fetch timeout, if the other voters form
 * a majority. Small batches that still fit do not reset this timer.
 */
export function onLeaderDiskFull(context: StepContext): void {
  const { state, nowMs } = context
  const role = context.role('leader')
  if (role === null) return
  const timeoutMs = state.timings.fetchTimeoutMs
  const { sinceMs, lastMs } = role.fullDisk ?? { sinceMs: nowMs, lastMs: nowMs }
  const isSamePeriod = nowMs - lastMs <= FULL_DISK_PAUSE_TIMEOUTS * timeoutMs
  const fullDisk = { sinceMs: isSamePeriod ? sinceMs : nowMs, lastMs: nowMs }
  context.setRole('leader', { fullDisk })
  if (nowMs - fullDisk.sinceMs >= timeoutMs) handOverLeadership(context)
}

/**
 * Resigns if a majority without the leader is caught up, which shows that their disks work.
 *
 * @param voterIds only these count. Default: all
 * @param isUnreadable the leader cannot read its log. A voter that is behind can then catch up only
 *   from another leader, so it counts too.
 */
export function handOverLeadership(
  context: StepContext,
  voterIds?: readonly number[],
  isUnreadable = false,
): void {
  const { state, nowMs } = context
  const role = context.role('leader')
  if (role === null) return
  const { voters, timings } = state
  const ready = otherVoters(state).filter((voter) => {
    if (voterIds?.includes(voter.id) === false) return false
    if (isUnreadable) return true
    const caughtUpMs = role.replicas.get(replicaName(voter))?.lastCaughtUpMs ?? -Infinity
    // Count only voters that were caught up within half a timeout; a live one fetches four times
    // per timeout. The leader resigns one timeout after its disk filled up, so a window of a whole
    // timeout would also count a voter that died at that moment.
    return nowMs - caughtUpMs <= timings.fetchTimeoutMs / 2
  })
  if (isMajority(ready.length, voters)) resign(context)
}

function forgetObservers(context: StepContext): void {
  const role = context.role('leader')
  if (role === null) return
  const isOld = ({ key, lastFetchMs }: ReplicaProgress): boolean =>
    !isVoter(context.state.voters, key) &&
    context.nowMs - (lastFetchMs ?? 0) > OBSERVER_FORGOTTEN_MS
  if (![...role.replicas.values()].some(isOld)) return
  const replicas = new Map([...role.replicas].filter(([, replica]) => !isOld(replica)))
  context.setRole('leader', { replicas })
}

/** Sends BeginQuorumEpoch to the voters, and repeats it for those not fetching (KAFKA-16926). */
function sendBeginEpoch(context: StepContext): void {
  const { state, nowMs } = context
  const role = context.role('leader')
  if (role === null) return
  const againMs = state.timings.fetchTimeoutMs / 2
  const beginAtMs = new Map<number, number>()
  for (const voter of otherVoters(state)) {
    const fetchedMs = role.replicas.get(replicaName(voter))?.lastFetchMs ?? -Infinity
    const atMs = Math.max(role.beginAtMs.get(voter.id) ?? nowMs, fetchedMs + againMs)
    const to = addressOf(state, voter)
    beginAtMs.set(voter.id, atMs <= nowMs ? nowMs + againMs : atMs)
    if (atMs > nowMs || to === null) continue
    const { epoch, self, selfEndpoints } = state
    const { id, directoryId } = voter
    const request = {
      kind: 'beginEpoch',
      epoch,
      leaderId: self.id,
      voter: { id, directoryId },
      endpoints: selfEndpoints,
    } as const
    context.do({ kind: 'send', to, request })
  }
  context.setRole('leader', { beginAtMs })
}

export function onBeginEpochAnswered(context: StepContext, leaderInfo: LeaderAndEpoch): void {
  observe(context, leaderInfo)
}
