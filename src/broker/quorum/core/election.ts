/** Elections: the Vote, BeginQuorumEpoch and EndQuorumEpoch requests and their timers. */
import { ZERO_UUID } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import { addressOf, chooseEndpoint, otherVoters } from '../network/peers.ts'
import { lastEpochOf } from './log-shape.ts'
import type {
  Ballot,
  BeginEpochCore,
  EndEpochCore,
  LeaderAndEpoch,
  QuorumState,
  VoteRequestCore,
} from './state.ts'
import type { StepContext } from './step-context.ts'
import { electionTimeoutMs, fetchTimeoutMs, timeoutFactor } from './timeouts.ts'
import {
  askForVotes,
  becomeCandidate,
  becomeFollower,
  becomeLeader,
  becomeProspective,
  becomeUnattached,
  isVoterNow,
  observe,
  randomTimeoutMs,
} from './transitions.ts'
import { isMajority } from './voters.ts'
import type { ReplicaKey } from './voters.ts'

/** Minimum backoff after a lost election, as a fraction of the election timeout. */
const BACKOFF_SHARE = 0.05
/** Delay between successive candidates after a leader is lost, as a fraction of the same. */
const SUCCESSION_SHARE = 0.1

/**
 * Epochs are int32 and never go back, so one request with the last of them would end all elections
 * for good. A request may therefore skip epochs only up to this one, which no real quorum reaches.
 */
const SKIPPED_EPOCH_MAX = 2 ** 30

function skipsTooFar(state: QuorumState, epoch: number): boolean {
  return epoch > Math.max(SKIPPED_EPOCH_MAX, state.epoch + 1)
}

export function onVoteAsked(context: StepContext, token: number, request: VoteRequestCore): void {
  const errorCode = voteErrorCode(context.state, request)
  if (errorCode !== errorCodes.NONE) {
    return context.answer(token, { kind: 'vote', errorCode, isGranted: false })
  }
  if (request.epoch > context.state.epoch) becomeUnattached(context, request.epoch)
  const isGranted = mayGrant(context, request)
  // The candidate's log is too short, so the election waits for this node.
  if (!isGranted && request.preVote && missesLeader(context))
    context.setRole('follower', { fetchTimeoutAtMs: context.nowMs })
  if (isGranted && !request.preVote && context.state.votedFor === null) {
    becomeUnattached(context, context.state.epoch, context.nowMs + randomTimeoutMs(context))
    context.set({ votedFor: request.candidate })
    context.persist()
  }
  context.answer(token, { kind: 'vote', errorCode, isGranted })
  if (!isGranted || !request.preVote) return
  if (request.candidate.id < context.state.self.id) giveWay(context)
  context.set({ preVotedFor: request.candidate.id })
}

/**
 * Slow voters ask for pre-votes at the same time. If all went on, each would vote for itself. So this
 * one ends its pre-vote, or puts off the one that it was about to begin. It puts it off only once,
 * because the other voter may never win.
 */
function giveWay(context: StepContext): void {
  const { role, preVotedFor } = context.state
  const waitMs = electionTimeoutMs(context.state)
  if (role.name === 'prospective') return endPreVote(context, waitMs)
  if (role.name !== 'follower' || !role.isLost || preVotedFor !== null) return
  const fetchTimeoutAtMs = Math.max(role.fetchTimeoutAtMs, context.nowMs + waitMs)
  context.setRole('follower', { fetchTimeoutAtMs })
}

function voteErrorCode(state: QuorumState, request: VoteRequestCore): number {
  const { epoch, voter, lastEpoch, lastOffset, preVote } = request
  const isLogPossible =
    lastOffset >= 0 && lastEpoch >= 0 && (preVote ? lastEpoch <= epoch : lastEpoch < epoch)
  if (!isLogPossible || request.candidate.id < 0) return errorCodes.INVALID_REQUEST
  if (skipsTooFar(state, epoch)) return errorCodes.INVALID_REQUEST
  if (!state.canVote) return errorCodes.INCONSISTENT_VOTER_SET
  if (epoch < state.epoch) return errorCodes.FENCED_LEADER_EPOCH
  return isAddressedTo(state, voter) ? errorCodes.NONE : errorCodes.INVALID_VOTER_KEY
}

/** A node that lost its disk has a new directory id, and refuses requests for the old (KIP-853). */
function isAddressedTo({ self }: QuorumState, voter: ReplicaKey | null): boolean {
  return voter === null || (voter.id === self.id && sameDirectory(voter, self))
}

function sameDirectory(a: ReplicaKey, b: ReplicaKey): boolean {
  return (
    a.directoryId === b.directoryId || [a, b].some(({ directoryId }) => directoryId === ZERO_UUID)
  )
}

/**
 * True for a follower whose leader has been silent for the configured fetch timeout, but which
 * still waits because it is slow itself and has extended that timeout. Another voter's pre-vote
 * confirms the silence, so the follower stops waiting.
 */
function missesLeader({ state, nowMs }: StepContext): boolean {
  const { role, leaderHeardMs, timings } = state
  if (role.name !== 'follower' || !role.hasFetched || role.isLost) return false
  return nowMs - leaderHeardMs >= timings.fetchTimeoutMs
}

function mayGrant(context: StepContext, request: VoteRequestCore): boolean {
  const { role, votedFor, leader, log } = context.state
  const { candidate, preVote, lastEpoch, lastOffset } = request
  const own = lastEpochOf(log)
  const isUpToDate = lastEpoch > own || (lastEpoch === own && lastOffset >= log.end)
  if (preVote) {
    if (role.name === 'leader' || role.name === 'failed') return false
    const hasLeader = role.name === 'follower' && role.hasFetched && !role.isLost
    return isUpToDate && (!hasLeader || missesLeader(context))
  }
  if (role.name === 'leader' || role.name === 'resigned' || role.name === 'failed') return false
  if (votedFor !== null) return votedFor.id === candidate.id && sameDirectory(votedFor, candidate)
  return leader === null && isUpToDate
}

export function onVoteAnswered(
  context: StepContext,
  answer: {
    readonly from: number
    readonly preVote: boolean
    readonly leaderInfo: LeaderAndEpoch
    readonly isGranted: boolean
  },
): void {
  const { from, preVote, leaderInfo, isGranted } = answer
  if (precedesVoteRequest(context.state, from, leaderInfo))
    return context.set({ preVotedFor: null })
  observe(context, leaderInfo)
  const { role, epoch, voters } = context.state
  if (leaderInfo.epoch !== epoch || !voters.some(({ id }) => id === from)) return
  if (role.name !== (preVote ? 'prospective' : 'candidate')) return
  const { granted, rejected, askAtMs } = role.ballot
  const ballot: Ballot = {
    granted: isGranted ? [...new Set([...granted, from])] : granted,
    rejected: isGranted ? rejected.filter((id) => id !== from) : [...new Set([...rejected, from])],
    askAtMs: new Map([...askAtMs].filter(([id]) => id !== from)),
  }
  context.set({ role: { ...role, ballot } })
  if (isMajority(ballot.granted.length, voters)) {
    if (preVote) becomeCandidate(context)
    else becomeLeader(context)
  } else if (isMajority(voters.length - ballot.rejected.length, voters)) {
    return
  } else if (preVote) losePreVote(context)
  else waitAfterLoss(context)
}

/**
 * True for an answer which shows that the node with this one's pre-vote has become candidate. Its
 * vote request brings the same epoch, so one write stores epoch and vote. If the epoch came first,
 * the candidate would wait for two writes. Only one answer is ignored, as if the network had lost it.
 */
function precedesVoteRequest(state: QuorumState, from: number, answer: LeaderAndEpoch): boolean {
  return from === state.preVotedFor && answer.epoch === state.epoch + 1 && answer.leaderId === null
}

/** A voter does not support pre-votes (KIP-996), so the real election starts at once. */
export function onPreVoteUnsupported(context: StepContext): void {
  if (context.role('prospective') !== null) becomeCandidate(context)
}

function backoffMs(context: StepContext): number {
  const { retries, timings } = context.state
  context.set({ retries: retries + 1 })
  const leastMs = timings.electionTimeoutMs * BACKOFF_SHARE
  const mostMs = Math.min(timings.electionBackoffMaxMs, leastMs * 2 ** Math.min(retries + 1, 10))
  return (leastMs + context.random * mostMs) * timeoutFactor(context.state)
}

function losePreVote(context: StepContext): void {
  endPreVote(context, backoffMs(context))
}

/** Follows the known leader again or becomes unattached, until it is time for the next pre-vote. */
function endPreVote(context: StepContext, waitMs: number): void {
  const { leader, epoch, role } = context.state
  if (role.name !== 'prospective') return
  if (leader === null) return becomeUnattached(context, epoch, context.nowMs + waitMs)
  becomeFollower(context, epoch, leader.id, leader.endpoint)
  const fetchTimeoutAtMs = context.nowMs + Math.min(fetchTimeoutMs(context.state), 2 * waitMs)
  context.setRole('follower', { fetchTimeoutAtMs, isLost: true })
}

function waitAfterLoss(context: StepContext): void {
  const role = context.role('candidate')
  if (role === null || role.isLost) return
  const endsAtMs = Math.min(role.endsAtMs, context.nowMs + backoffMs(context))
  context.setRole('candidate', { isLost: true, endsAtMs })
}

export function onBeginEpochAsked(
  context: StepContext,
  token: number,
  request: BeginEpochCore,
): void {
  const { state } = context
  const { epoch, leaderId, voter, endpoints } = request
  const refuse = (errorCode: number): void => context.answer(token, { kind: 'plain', errorCode })
  if (epoch < state.epoch) return refuse(errorCodes.FENCED_LEADER_EPOCH)
  if (leaderId < 0 || leaderId === state.self.id) return refuse(errorCodes.INVALID_REQUEST)
  const isOther = epoch === state.epoch && state.leader !== null && state.leader.id !== leaderId
  if (isOther || skipsTooFar(state, epoch)) return refuse(errorCodes.INVALID_REQUEST)
  if (!isAddressedTo(state, voter)) return refuse(errorCodes.INVALID_VOTER_KEY)
  const leaderEndpoint = chooseEndpoint(endpoints, state.listenerName)
  observe(context, { epoch, leaderId, leaderEndpoint })
  context.answer(token, { kind: 'plain', errorCode: errorCodes.NONE })
}

/** The leader resigns. Its preferred successor stands for election at once, the others later. */
export function onEndEpochAsked(context: StepContext, token: number, request: EndEpochCore): void {
  const { state } = context
  const { epoch, leaderId, candidates, endpoints } = request
  const refuse = (errorCode: number): void => context.answer(token, { kind: 'plain', errorCode })
  if (epoch < state.epoch) return refuse(errorCodes.FENCED_LEADER_EPOCH)
  if (leaderId < 0 || leaderId === state.self.id) return refuse(errorCodes.INVALID_REQUEST)
  const isOther = epoch === state.epoch && state.leader !== null && state.leader.id !== leaderId
  if (isOther || skipsTooFar(state, epoch)) return refuse(errorCodes.INVALID_REQUEST)
  observe(context, {
    epoch,
    leaderId,
    leaderEndpoint: chooseEndpoint(endpoints, state.listenerName),
  })
  const rank = candidates.findIndex(({ id }) => id === state.self.id)
  scheduleCandidacy(context, rank < 0 ? candidates.length : rank)
  context.answer(token, { kind: 'plain', errorCode: errorCodes.NONE })
}

/** The leader is dead or silent. The voter with the next id stands for election first. */
export function onLeaderGone(context: StepContext): void {
  const { voters, self, leader } = context.state
  const ids = voters.map(({ id }) => id).toSorted((a, b) => a - b)
  const of = (id: number): number => Math.max(0, ids.indexOf(id))
  const count = Math.max(1, ids.length)
  scheduleCandidacy(context, (of(self.id) - of(leader?.id ?? 0) - 1 + count) % count)
}

function scheduleCandidacy(context: StepContext, rank: number): void {
  const { state, nowMs, random } = context
  const role = context.role('follower')
  if (role === null || role.isLost) return
  const stepMs = electionTimeoutMs(state) * SUCCESSION_SHARE
  const atMs = nowMs + (rank + random / 4) * stepMs
  context.setRole('follower', {
    isLost: true,
    fetchTimeoutAtMs: Math.min(role.fetchTimeoutAtMs, atMs),
  })
}

/** Runs the timers of the roles that have no leader. */
export function tickElection(context: StepContext): void {
  const { state, nowMs } = context
  const { role } = state
  switch (role.name) {
    case 'unattached':
      if (nowMs >= role.electionAtMs) {
        if (isVoterNow(state)) becomeProspective(context)
        else becomeUnattached(context, state.epoch, Infinity)
      }
      return
    case 'prospective':
      if (nowMs >= role.endsAtMs) losePreVote(context)
      else askForVotes(context)
      return
    case 'candidate':
      if (nowMs >= role.endsAtMs) becomeProspective(context)
      else if (!role.isLost) askForVotes(context)
      return
    case 'resigned':
      // A voter must not vote in the epoch that it led.
      if (nowMs >= role.endsAtMs)
        becomeUnattached(context, state.epoch + (isVoterNow(state) ? 1 : 0))
      else sendEndEpoch(context)
      return
    default:
  }
}

function sendEndEpoch(context: StepContext): void {
  const { state, nowMs } = context
  const role = context.role('resigned')
  if (role === null) return
  const askAtMs = new Map(role.askAtMs)
  for (const voter of otherVoters(state)) {
    if ((askAtMs.get(voter.id) ?? Infinity) > nowMs) continue
    askAtMs.set(voter.id, nowMs + state.timings.requestTimeoutMs)
    const to = addressOf(state, voter)
    if (to === null) continue
    const { epoch, self, selfEndpoints } = state
    const { candidates } = role
    const request = {
      kind: 'endEpoch',
      epoch,
      leaderId: self.id,
      candidates,
      endpoints: selfEndpoints,
    } as const
    context.do({ kind: 'send', to, request })
  }
  context.setRole('resigned', { askAtMs })
}

export function onEndEpochAnswered(
  context: StepContext,
  from: number,
  leaderInfo: LeaderAndEpoch,
): void {
  observe(context, leaderInfo)
  const role = context.role('resigned')
  if (role === null) return
  const askAtMs = new Map([...role.askAtMs].filter(([id]) => id !== from))
  context.setRole('resigned', { askAtMs })
}
