/**
 * The fetch loop of followers and observers. A voter flushes each response before it fetches again.
 */
import { errorCodes } from '#kafka/protocol'
import { leaderAddress, randomPeerAddress } from '../network/peers.ts'
import { onLeaderGone } from './election.ts'
import { afterSnapshot, lastEpochOf, truncated, truncationFor } from './log-shape.ts'
import { sendVoterChange } from './membership.ts'
import type {
  Address,
  LeaderAndEpoch,
  FailureReason,
  FetchAnswer,
  QuorumEvent,
  SilentLeader,
} from './state.ts'
import type { StepContext } from './step-context.ts'
import { electionTimeoutMs, fetchTimeoutMs } from './timeouts.ts'
import {
  becomeProspective,
  becomeUnattached,
  DISCOVERY_EVERY_MS,
  isVoterNow,
  observe,
} from './transitions.ts'

/** Maximum wait of a fetch at the leader (KafkaRaftClient). Short fetch timeouts lower it. */
const FETCH_MAX_WAIT_MS = 500
/** No awaited fetch has this id, so the records in the answer are dropped. */
const KEEP_ALIVE_ID = -1

export function tickFollower(context: StepContext): void {
  const { state, nowMs } = context
  const role = context.role('follower')
  if (role !== null && nowMs >= role.fetchTimeoutAtMs && state.fetching.kind !== 'applying') {
    if (role.hasFetched && !role.isLost) onLeaderSilent(context, role.fetchTimeoutAtMs)
    else if (isVoterNow(state)) return becomeProspective(context)
    else becomeUnattached(context, state.epoch)
  }
  sendFetch(context)
  sendVoterChange(context)
}

function onLeaderSilent(context: StepContext, timeoutAtMs: number): void {
  const { leader, leaderHeardMs, timings } = context.state
  // If the timer is late, this node was paused itself, and the leader's answer may be waiting.
  if (leader !== null && context.nowMs - timeoutAtMs < timings.fetchTimeoutMs / 4) {
    context.set({ silentLeader: { ...leader, heardMs: leaderHeardMs } })
  }
  context.setRole('follower', { fetchTimeoutAtMs: Infinity })
  onLeaderGone(context)
}

/**
 * The silent leader, while the voters are probably replacing it. A replica that went back to it
 * then would learn of its successor only after another fetch timeout.
 */
function leaderToAvoid({ state, nowMs }: StepContext): SilentLeader | null {
  const { silentLeader } = state
  const avoidForMs = fetchTimeoutMs(state) + electionTimeoutMs(state)
  return silentLeader !== null && nowMs < silentLeader.heardMs + avoidForMs ? silentLeader : null
}

/** Fetches from the leader. If the leader is unknown, the fetch goes to any peer to discover it. */
export function sendFetch(context: StepContext): void {
  const { state, nowMs } = context
  const { role, fetching, log, canVote } = state
  const isFollower = role.name === 'follower'
  if (!isFollower && role.name !== 'unattached' && role.name !== 'resigned') return
  if (fetching.kind !== 'idle' || fetching.atMs > nowMs) return
  // Flush first: any peer may be the leader, which counts the fetch as an acknowledgement.
  if (canVote && log.durableEnd < log.end) {
    context.set({ fetching: { kind: 'applying' } })
    return context.do({ kind: 'sync', logEnd: log.end })
  }
  const to = isFollower
    ? leaderAddress(state, context.random)
    : randomPeerAddress(state, context.random, leaderToAvoid(context)?.endpoint)
  const id = state.fetchId + 1
  if (to === null) {
    return context.set({ fetching: { kind: 'idle', atMs: nowMs + DISCOVERY_EVERY_MS } })
  }
  context.set({ fetchId: id, fetching: { kind: 'sent', id } })
  const request = {
    kind: 'fetch',
    id,
    replica: state.self,
    epoch: state.epoch,
    offset: log.end,
    lastEpoch: lastEpochOf(log),
    highWatermark: state.highWatermark ?? -1,
    maxWaitMs: isFollower ? Math.min(FETCH_MAX_WAIT_MS, state.timings.fetchTimeoutMs / 4) : 0,
  } as const
  context.do({ kind: 'send', to, request })
}

/**
 * A voter that waits long for its flush fetches again at its durable end, which acknowledges nothing
 * new. Otherwise voters with overloaded disks and their leader would take each other for dead.
 */
export function keepAlive(context: StepContext): void {
  const { state, nowMs } = context
  const { fetching, log, leaderHeardMs, timings } = state
  const isFlushing = fetching.kind === 'applying' && log.durableEnd < log.end
  if (!isFlushing || context.role('follower')?.hasFetched !== true) return
  // A snapshot of committed records may have overtaken the flush.
  if (log.durableEnd < log.base.offsetEnd) return
  const to = leaderAddress(state, context.random)
  if (to === null || nowMs - leaderHeardMs < timings.fetchTimeoutMs / 4) return
  const request = {
    kind: 'fetch',
    id: KEEP_ALIVE_ID,
    replica: state.self,
    epoch: state.epoch,
    offset: log.durableEnd,
    lastEpoch: lastEpochOf(truncated(log, log.durableEnd)),
    highWatermark: state.highWatermark ?? -1,
    maxWaitMs: 0,
  } as const
  context.do({ kind: 'send', to, request })
}

function fetchAgainIn(context: StepContext, delayMs: number): void {
  context.set({ fetching: { kind: 'idle', atMs: context.nowMs + delayMs } })
}

export function onFetchAnswered(context: StepContext, id: number, answer: FetchAnswer): void {
  const { fetching, epoch, timings } = context.state
  const isAwaited = fetching.kind === 'sent' && fetching.id === id
  const before = context.role('follower')
  if (isAwaited) fetchAgainIn(context, 0)
  const isSecondHand = answer.errorCode !== errorCodes.NONE && answer.epoch === epoch
  if (!isSecondHand || answer.leaderId !== leaderToAvoid(context)?.id) observe(context, answer)
  const role = context.role('follower')
  const isOfLeader = answer.epoch === epoch && answer.leaderId === context.state.leader?.id
  const isKeptAlive = id === KEEP_ALIVE_ID && isOfLeader && answer.errorCode === errorCodes.NONE
  if (isKeptAlive && role?.isLost === false) resetFetchTimeout(context)
  // Drop a stale response or one that changed the epoch. The next fetch gets the data again.
  if (!isAwaited || context.state.epoch !== epoch) return
  if (role === null) return fetchAgainIn(context, DISCOVERY_EVERY_MS)
  if (before === null) return
  if (answer.errorCode !== errorCodes.NONE || !isOfLeader) {
    // The leader says that it no longer leads, as it does after a restart.
    if (answer.epoch === epoch && answer.leaderId === null) onLeaderGone(context)
    return fetchAgainIn(context, timings.retryBackoffMs)
  }
  onFetched(context, answer)
}

function onFetched(context: StepContext, answer: FetchAnswer): void {
  resetFetchTimeout(context)
  const { highWatermark, diverging, snapshot, payload } = answer
  if (diverging !== null) return truncate(context, diverging)
  if (snapshot !== null) return fetchSnapshot(context, snapshot)
  context.setRole('follower', { leaderHighWatermark: highWatermark })
  if (payload === null) {
    learnHighWatermark(context)
    return sendFetch(context)
  }
  context.set({ fetching: { kind: 'applying' } })
  context.do({ kind: 'append', epoch: context.state.epoch, payload })
}

/** Restarts the fetch timeout after a response from the leader. */
function resetFetchTimeout(context: StepContext): void {
  context.set({ retries: 0, leaderlessEpochs: 0, leaderHeardMs: context.nowMs, silentLeader: null })
  context.setRole('follower', {
    fetchTimeoutAtMs: context.nowMs + fetchTimeoutMs(context.state),
    hasFetched: true,
    isLost: false,
  })
}

function truncate(context: StepContext, end: NonNullable<FetchAnswer['diverging']>): void {
  const { log, highWatermark, controlHistory } = context.state
  const offset = truncationFor(log, end)
  if (offset === null || offset < (highWatermark ?? 0)) {
    const message = `Cannot follow the leader: its log parts from this one at ${offset ?? 'a lost offset'}, below the high watermark ${highWatermark}`
    return context.do({ kind: 'fail', message })
  }
  const kept = controlHistory.filter((at, index) => index === 0 || at.offsetEnd <= offset)
  context.set({ log: truncated(log, offset), fetching: { kind: 'applying' }, controlHistory: kept })
  adoptControlState(context)
  context.do({ kind: 'truncate', offset })
}

/** Takes the voter set and kraft.version from the latest control record. */
export function adoptControlState(context: StepContext): void {
  const { controlHistory, staticVoters } = context.state
  const controlState = controlHistory.at(-1)?.controlState
  context.set({
    kraftVersion: controlState?.kraftVersion ?? 0,
    voters: controlState?.voters ?? staticVoters,
  })
}

function fetchSnapshot(context: StepContext, id: NonNullable<FetchAnswer['snapshot']>): void {
  const { highWatermark, epoch, timings } = context.state
  const from = leaderAddress(context.state, context.random)
  // Never replace committed records with an older snapshot. No leader has one of a later epoch.
  if (from === null || id.offsetEnd < (highWatermark ?? 0) || id.epoch > epoch) {
    return fetchAgainIn(context, timings.retryBackoffMs)
  }
  context.set({ fetching: { kind: 'snapshot', id } })
  context.do({ kind: 'fetchSnapshot', id, from, epoch })
}

export function onSnapshotEvent(
  context: StepContext,
  event: Extract<
    QuorumEvent,
    { kind: 'snapshotProgress' | 'snapshotFetched' | 'snapshotFailed' | 'snapshotInstalled' }
  >,
): void {
  if (event.kind === 'snapshotInstalled') return installed(context, event)
  if (event.kind === 'snapshotFailed' && event.leaderInfo !== null)
    observe(context, event.leaderInfo)
  const { fetching, timings } = context.state
  const role = context.role('follower')
  if (fetching.kind !== 'snapshot' || role === null) return
  if (event.kind === 'snapshotFailed') return fetchAgainIn(context, timings.retryBackoffMs)
  resetFetchTimeout(context)
  if (event.kind === 'snapshotProgress') return
  context.set({ fetching: { kind: 'applying' } })
  context.do({ kind: 'installSnapshot', id: event.id })
}

function installed(
  context: StepContext,
  { id, controlState }: Extract<QuorumEvent, { kind: 'snapshotInstalled' }>,
): void {
  context.set({
    log: afterSnapshot(id),
    controlHistory: [{ offsetEnd: id.offsetEnd, controlState }],
    highWatermark: Math.max(context.state.highWatermark ?? 0, id.offsetEnd),
    fetching: { kind: 'idle', atMs: context.nowMs },
  })
  adoptControlState(context)
  sendFetch(context)
}

/** The fetched records are appended. A replica that can vote flushes them before the next fetch. */
export function onFollowerAppended(context: StepContext): void {
  const { log, canVote } = context.state
  learnHighWatermark(context)
  if (canVote) context.do({ kind: 'sync', logEnd: log.end })
  else resumeFetching(context)
}

export function onTruncated(context: StepContext): void {
  const { log, canVote } = context.state
  if (canVote && log.durableEnd < log.end) context.do({ kind: 'sync', logEnd: log.end })
  else resumeFetching(context)
}

/** Fetches again once the last response is applied and, on a voter, flushed. */
export function resumeFetching(context: StepContext): void {
  const { fetching, log, canVote } = context.state
  if (fetching.kind !== 'applying') return
  if (canVote && log.durableEnd < log.end) return
  fetchAgainIn(context, 0)
  sendFetch(context)
}

export function onAppendRefused(context: StepContext): void {
  if (context.state.fetching.kind === 'applying')
    fetchAgainIn(context, context.state.timings.retryBackoffMs)
}

/** Pauses fetching, so that the leader does not keep resending data that cannot be written. */
export function onDiskFull(context: StepContext): void {
  const { fetching, timings } = context.state
  const isWriting = fetching.kind === 'applying' || fetching.kind === 'snapshot'
  if (isWriting) fetchAgainIn(context, timings.fetchTimeoutMs / 4)
}

/** Adopts the leader's high watermark, capped at the local log end. It never falls. */
function learnHighWatermark(context: StepContext): void {
  const { log, highWatermark } = context.state
  const theirs = context.role('follower')?.leaderHighWatermark ?? null
  if (theirs === null) return
  const reached = Math.min(theirs, log.end)
  if (reached <= (highWatermark ?? -1)) return
  context.set({ highWatermark: reached })
  context.do({ kind: 'commit', highWatermark: reached })
}

export function onFetchFailed(
  context: StepContext,
  id: number,
  reason: FailureReason,
  to: Address,
): void {
  const { fetching, leader, timings } = context.state
  if (fetching.kind !== 'sent' || fetching.id !== id) return
  const isFollower = context.role('follower') !== null
  if (!isFollower) return fetchAgainIn(context, DISCOVERY_EVERY_MS)
  // A broken connection proves nothing, but a refused one means that the process is gone.
  if (reason === 'refused' && to.id === leader?.id) onLeaderGone(context)
  fetchAgainIn(context, reason === 'lost' ? 0 : timings.retryBackoffMs * (1 + context.random))
  sendFetch(context)
}

export function onMembershipAnswered(context: StepContext, leaderInfo: LeaderAndEpoch): void {
  observe(context, leaderInfo)
  const isAccepted =
    leaderInfo.errorCode === errorCodes.NONE && leaderInfo.epoch === context.state.epoch
  if (isAccepted && context.role('follower') !== null)
    context.setRole('follower', { hasAnnounced: true })
}
