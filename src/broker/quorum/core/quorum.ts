/**
 * The core of the metadata quorum: KRaft's rules as a pure step function. It sees offsets, epochs
 * and ids, never bytes; the driver performs the effects in the order given and reports back by
 * events.
 *
 * A single node is a quorum of one by the same rules as a large one: it stands as candidate in a
 * new epoch, its own vote is a majority, it leads, and a record is committed when a majority,
 * itself, has it on its disk.
 *
 * Differences to Apache Kafka, on purpose: the leader's own end counts only once it is durable
 * (Apache's single voter may commit before its fsync); the vote is kept in the file when the voter
 * becomes leader (KAFKA-18389 loses it); a follower whose leader's port refuses connections stands
 * for election early and grants others their pre-vote. After a refused connection, and after a
 * fetch timeout, the voters stand one after the other in the order of ids, so that they do not
 * split the vote.
 */
import { assert, unreachable } from '#foundation/base'
import { checkStep } from '../invariants.ts'
import type { Election } from '../storage/quorum-state.ts'
import {
  onBeginEpochAsked,
  onEndEpochAnswered,
  onEndEpochAsked,
  onPreVoteUnsupported,
  onVoteAnswered,
  onVoteAsked,
  tickElection,
} from './election.ts'
import {
  keepAlive,
  resumeFetching,
  onAppendRefused,
  onDiskFull,
  onFetchAnswered,
  onFetchFailed,
  onFollowerAppended,
  onSnapshotEvent,
  onTruncated,
  onMembershipAnswered,
  adoptControlState,
  tickFollower,
} from './follower.ts'
import {
  checkQuorumAtMs,
  commit,
  noteFetch,
  onBeginEpochAnswered,
  onFetchAsked,
  onLeaderDiskFull,
  handOverLeadership,
  tickLeader,
  wakeFetches,
} from './leader.ts'
import { lastEpochOf, startingAt, withBatch, withSnapshot } from './log-shape.ts'
import type { AppendedBatch, Moment, QuorumEffect, QuorumEvent, QuorumState } from './state.ts'
import { TIMING_DEFAULTS } from './state.ts'
import { StepContext } from './step-context.ts'
import { becomeProspective, becomeUnattached, isVoterNow, resign } from './transitions.ts'
import { onUpgradeAppended } from './version-upgrade.ts'
import {
  onAddVoterAsked,
  onChangeAbandoned,
  onChangeAppended,
  onRemoveVoterAsked,
  onUpdateVoterAsked,
  onVotersRefused,
} from './voter-changes.ts'
import { isVoter } from './voters.ts'

export interface Step {
  readonly state: QuorumState
  readonly effects: readonly QuorumEffect[]
}

type InitialFields = 'self' | 'selfEndpoints' | 'staticVoters' | 'log' | 'controlHistory'
type OptionalFields =
  | 'canVote'
  | 'autoJoin'
  | 'replacesLostVoter'
  | 'timings'
  | 'bootstrapServers'
  | 'listedAddresses'
  | 'listenerName'
  | 'highWatermark'

/** The state of a replica that has read its log, but not yet begun. */
export function initialState(
  init: Pick<QuorumState, InitialFields> & Partial<Pick<QuorumState, OptionalFields>>,
): QuorumState {
  const controlState = init.controlHistory.at(-1)?.controlState
  return {
    canVote: true,
    autoJoin: false,
    replacesLostVoter: false,
    timings: TIMING_DEFAULTS,
    bootstrapServers: [],
    listedAddresses: new Map(),
    listenerName: null,
    highWatermark: null,
    ...init,
    epoch: 0,
    votedFor: null,
    preVotedFor: null,
    leader: null,
    silentLeader: null,
    role: { name: 'unattached', electionAtMs: Infinity },
    isReplacingVoter: false,
    retries: 0,
    leaderlessEpochs: 0,
    leaderHeardMs: -Infinity,
    timeoutMultiplier: 1,
    fetching: { kind: 'idle', atMs: Infinity },
    fetchId: 0,
    voters: controlState?.voters ?? init.staticVoters,
    kraftVersion: controlState?.kraftVersion ?? 0,
  }
}

/**
 * Returns the next state and the effects, which the driver must perform in order. Throws
 * AssertionError instead if they would break a rule of `checkStep`.
 */
export function step(state: QuorumState, event: QuorumEvent, moment: Moment): Step {
  if (state.role.name === 'failed') return { state, effects: [] }
  const context = new StepContext(state, moment)
  dispatch(context, event)
  checkStep(state, event, context.state, context.effects)
  return { state: context.state, effects: context.effects }
}

function dispatch(context: StepContext, event: QuorumEvent): void {
  switch (event.kind) {
    case 'started':
      return start(context, event.election)
    case 'tick':
      return tick(context)
    case 'appended':
      return appended(context, event.batches)
    case 'synced':
      return synced(context, event.durableEnd)
    case 'truncated':
      return onTruncated(context)
    case 'appendRefused':
      return onAppendRefused(context)
    case 'diskFull':
      return onDiskFull(context)
    case 'votersRefused':
      return onVotersRefused(context)
    case 'ownRefused':
      return onLeaderDiskFull(context)
    case 'keepAlive':
      return keepAlive(context)
    case 'handOverLeadership':
      return handOverLeadership(context, event.voterIds, event.isUnreadable)
    case 'snapshotWritten':
      return context.set({ log: withSnapshot(context.state.log, event.id) })
    case 'logStartMoved':
      return context.set({ log: startingAt(context.state.log, event.base) })
    case 'snapshotProgress':
    case 'snapshotFetched':
    case 'snapshotFailed':
    case 'snapshotInstalled':
      return onSnapshotEvent(context, event)
    case 'voteAsked':
      return onVoteAsked(context, event.token, event.request)
    case 'beginEpochAsked':
      return onBeginEpochAsked(context, event.token, event.request)
    case 'endEpochAsked':
      return onEndEpochAsked(context, event.token, event.request)
    case 'fetchAsked':
      return onFetchAsked(context, event.token, event.request)
    case 'snapshotAsked':
      return noteFetch(context, event.replica, null)
    case 'addVoterAsked':
      return onAddVoterAsked(context, event.token, event.voter, event.ackWhenCommitted)
    case 'removeVoterAsked':
      return onRemoveVoterAsked(context, event.token, event.voter)
    case 'updateVoterAsked':
      return onUpdateVoterAsked(context, event.token, event.request)
    case 'changeAbandoned':
      return onChangeAbandoned(context, event.token)
    case 'voteAnswered':
      return onVoteAnswered(context, event)
    case 'beginEpochAnswered':
      return onBeginEpochAnswered(context, event.leaderInfo)
    case 'endEpochAnswered':
      return onEndEpochAnswered(context, event.from, event.leaderInfo)
    case 'fetchAnswered':
      return onFetchAnswered(context, event.id, event.answer)
    case 'membershipAnswered':
      return onMembershipAnswered(context, event.leaderInfo)
    case 'requestFailed':
      return requestFailed(context, event)
    case 'resign':
      return context.role('leader') === null ? undefined : resignNow(context)
    case 'failed':
      return context.set({ role: { name: 'failed' } })
    default:
      return unreachable(event)
  }
}

/**
 * A restarted leader must not lead the same epoch again (KAFKA-10527). It may have lost records,
 * and would write different ones with the same offsets and epoch. The stored vote is restored.
 */
function start(context: StepContext, election: Election | null): void {
  const { state, nowMs, random } = context
  const epoch = Math.max(election?.epoch ?? 0, lastEpochOf(state.log))
  const isFromFile = election !== null && election.epoch === epoch
  const { electionTimeoutMs, firstElectionMs = electionTimeoutMs } = state.timings
  context.set({
    epoch,
    votedFor: isFromFile ? election.votedFor : null,
    role: { name: 'unattached', electionAtMs: nowMs + firstElectionMs * (1 + random) },
    fetching: { kind: 'idle', atMs: nowMs },
  })
  const leaderId = isFromFile ? election.leaderId : null
  if (leaderId !== null) context.set({ leader: { id: leaderId, endpoint: null } })
  if (!isVoterNow(state)) return becomeUnattached(context, epoch, Infinity)
  if (state.voters.length === 1 && isVoter(state.voters, state.self))
    return becomeProspective(context)
  if (leaderId !== state.self.id) return
  const askAtMs = new Map<number, number>()
  // The end of this role raises the epoch, which would disturb the election among the others.
  const endsAtMs = nowMs + electionTimeoutMs * (1 + random)
  context.set({ role: { name: 'resigned', endsAtMs, askAtMs, candidates: [] } })
}

function resignNow(context: StepContext): void {
  resign(context)
  tickElection(context)
}

function tick(context: StepContext): void {
  tickElection(context)
  tickFollower(context)
  tickLeader(context)
}

function appended(context: StepContext, batches: readonly AppendedBatch[]): void {
  const { state } = context
  let { log } = state
  const controlHistory = [...state.controlHistory]
  for (const { epoch, offsetEnd, controlState } of batches) {
    log = withBatch(log, epoch, offsetEnd)
    if (controlState !== null) controlHistory.push({ offsetEnd, controlState })
  }
  context.set({ log })
  if (controlHistory.length > state.controlHistory.length) {
    context.set({ controlHistory })
    adoptControlState(context)
  }
  if (context.role('leader') === null) return onFollowerAppended(context)
  if (context.state.kraftVersion > state.kraftVersion) onUpgradeAppended(context)
  context.do({ kind: 'sync', logEnd: log.end })
  onChangeAppended(context)
  wakeFetches(context)
  tickLeader(context)
}

function synced(context: StepContext, durableEnd: number): void {
  const { log } = context.state
  assert(durableEnd <= log.end, `Cannot have ${durableEnd} on disk: the log ends at ${log.end}`)
  if (durableEnd > log.durableEnd) context.set({ log: { ...log, durableEnd } })
  commit(context)
  trimControlHistory(context)
  resumeFetching(context)
}

/** Drops the control states that a committed one has replaced: no truncation can restore them. */
function trimControlHistory(context: StepContext): void {
  const { controlHistory, highWatermark } = context.state
  const index = controlHistory.findLastIndex(({ offsetEnd }) => offsetEnd <= (highWatermark ?? 0))
  if (index > 0) context.set({ controlHistory: controlHistory.slice(index) })
}

function requestFailed(
  context: StepContext,
  { request, reason, to }: Extract<QuorumEvent, { kind: 'requestFailed' }>,
): void {
  const { role, timings } = context.state
  const againMs = context.nowMs + timings.retryBackoffMs * (1 + context.random)
  const id = to.id ?? -1
  if (request.kind === 'fetch') return onFetchFailed(context, request.id, reason, to)
  if (request.kind === 'vote' && request.preVote && reason === 'unsupported') {
    return onPreVoteUnsupported(context)
  }
  if (request.kind === 'vote' && (role.name === 'prospective' || role.name === 'candidate')) {
    const { askAtMs } = role.ballot
    if (!askAtMs.has(id)) return
    const ballot = { ...role.ballot, askAtMs: new Map([...askAtMs, [id, againMs]]) }
    return context.set({ role: { ...role, ballot } })
  }
  if (request.kind === 'endEpoch' && role.name === 'resigned' && role.askAtMs.has(id)) {
    context.setRole('resigned', { askAtMs: new Map([...role.askAtMs, [id, againMs]]) })
  }
}

/** When a `tick` is due, monotonic; Infinity: never. */
export function nextTickMs(state: QuorumState): number {
  const { role, fetching } = state
  const fetchAtMs = fetching.kind === 'idle' ? fetching.atMs : Infinity
  switch (role.name) {
    case 'unattached':
      return Math.min(role.electionAtMs, fetchAtMs)
    case 'prospective':
      return Math.min(role.endsAtMs, ...role.ballot.askAtMs.values())
    case 'candidate':
      return Math.min(role.endsAtMs, ...(role.isLost ? [] : role.ballot.askAtMs.values()))
    case 'resigned':
      return Math.min(role.endsAtMs, fetchAtMs, ...role.askAtMs.values())
    case 'follower': {
      const giveUpAtMs = fetching.kind === 'applying' ? Infinity : role.fetchTimeoutAtMs
      return Math.min(giveUpAtMs, fetchAtMs, role.hasFetched ? role.voterChangeAtMs : Infinity)
    }
    case 'leader':
      return Math.min(
        checkQuorumAtMs(state, role),
        ...role.beginAtMs.values(),
        ...role.parked.map(({ deadlineMs }) => deadlineMs),
      )
    case 'failed':
      return Infinity
    default:
      return unreachable(role)
  }
}
