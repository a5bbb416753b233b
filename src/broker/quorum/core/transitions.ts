/**
 * Role transitions. Only a prospective replica may become candidate, only a candidate leader; any
 * higher epoch makes everybody unattached, or a follower where the leader is named (KIP-595,
 * KIP-996).
 */
import { assert } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import {
  addressOf,
  endpointsOf,
  isSameAddress,
  knownEndpoint,
  otherVoters,
} from '../network/peers.ts'
import { lastEpochOf } from './log-shape.ts'
import type { Ballot, LeaderAndEpoch, HostPort, QuorumState, ReplicaProgress } from './state.ts'
import type { StepContext } from './step-context.ts'
import { electionTimeoutMs, fetchTimeoutMs, timeoutFactor } from './timeouts.ts'
import { isMajority, isVoter, sameEndpoints } from './voters.ts'
import type { ReplicaKey, VoterSet } from './voters.ts'

/** Delay between fetches while a replica looks for the leader. */
export const DISCOVERY_EVERY_MS = 100

/**
 * True if this replica may stand for election. A removed voter may do so until its removal is
 * committed, because it may be the only one with a complete log (Ongaro, thesis 4.2.2). It then
 * needs a majority of the new voter set, and its own vote does not count.
 */
export function isVoterNow(state: QuorumState): boolean {
  const { canVote, voters, self, controlHistory, highWatermark } = state
  if (!canVote || isVoter(voters, self)) return canVote
  const last = controlHistory.at(-1)
  if (last === undefined || (highWatermark !== null && last.offsetEnd <= highWatermark))
    return false
  return isVoter(controlHistory.at(-2)?.controlState.voters ?? [], self)
}

export function replicaName({ id, directoryId }: ReplicaKey): string {
  return `${id}:${directoryId}`
}

export function randomTimeoutMs({ state, random }: StepContext): number {
  return electionTimeoutMs(state) * (1 + random)
}

function enterEpoch(context: StepContext, epoch: number): void {
  context.set({
    epoch,
    votedFor: null,
    preVotedFor: null,
    leader: null,
    leaderlessEpochs: context.state.leaderlessEpochs + 1,
  })
}

/** Enters the unattached role in `epoch`. By default, a running election timer keeps running. */
export function becomeUnattached(context: StepContext, epoch: number, electionAtMs?: number): void {
  const { state } = context
  const { role } = state
  const isNewEpoch = epoch > state.epoch
  if (isNewEpoch) enterEpoch(context, epoch)
  const running =
    role.name === 'unattached'
      ? role.electionAtMs
      : role.name === 'prospective' || role.name === 'candidate'
        ? role.endsAtMs
        : Infinity
  const atMs =
    electionAtMs ?? (running === Infinity ? context.nowMs + randomTimeoutMs(context) : running)
  context.set({
    role: { name: 'unattached', electionAtMs: isVoterNow(state) ? atMs : Infinity },
    fetching: { kind: 'idle', atMs: context.nowMs },
  })
  if (isNewEpoch) context.persist()
  leaveLeadership(context, role)
}

export function becomeFollower(
  context: StepContext,
  epoch: number,
  leaderId: number,
  endpoint: HostPort | null,
): void {
  const { state } = context
  const isNewEpoch = epoch > state.epoch
  const isNewLeader = isNewEpoch || state.leader === null
  const known = endpoint ?? (isNewLeader ? null : (state.leader?.endpoint ?? null))
  if (isNewEpoch) enterEpoch(context, epoch)
  context.set({
    leader: { id: leaderId, endpoint: known ?? knownEndpoint(state, leaderId) },
    role: {
      name: 'follower',
      fetchTimeoutAtMs: context.nowMs + fetchTimeoutMs(context.state),
      hasFetched: false,
      isLost: false,
      leaderHighWatermark: null,
      voterChangeAtMs: context.nowMs + (announcesAtOnce(state) ? 0 : state.timings.fetchTimeoutMs),
      hasAnnounced: false,
    },
    fetching: { kind: 'idle', atMs: context.nowMs },
  })
  if (isNewLeader) context.persist()
  leaveLeadership(context, state.role)
}

/** Refuses the requests that still wait at a former leader. */
function leaveLeadership(context: StepContext, role: QuorumState['role']): void {
  if (role.name !== 'leader') return
  const errorCode = errorCodes.NOT_LEADER_OR_FOLLOWER
  for (const { token } of role.parked) context.answer(token, fetchRefusal(context.state, errorCode))
  const token = role.change?.token ?? null
  if (token !== null) context.answer(token, { kind: 'plain', errorCode })
}

export function fetchRefusal(
  state: QuorumState,
  errorCode: number,
): Extract<Parameters<StepContext['answer']>[1], { kind: 'fetch' }> {
  return {
    kind: 'fetch',
    errorCode,
    highWatermark: null,
    logStart: state.log.base.offsetEnd,
    diverging: null,
    snapshot: null,
    read: null,
  }
}

function newBallot(context: StepContext): Ballot {
  const { state, nowMs } = context
  const askAtMs = new Map(otherVoters(state).map(({ id }) => [id, nowMs] as const))
  return {
    granted: isVoter(state.voters, state.self) ? [state.self.id] : [],
    // A ballot that needs the silent leader's vote is lost. Waiting for it would delay the next.
    rejected: otherVoters(state).flatMap(({ id }) => (id === state.silentLeader?.id ? [id] : [])),
    askAtMs,
  }
}

/** Asks the others whether they would vote for it. The only voter need not ask. */
export function becomeProspective(context: StepContext): void {
  const { state } = context
  assert(isVoterNow(state), 'Only a voter stands for election')
  const ballot = newBallot(context)
  const endsAtMs = context.nowMs + randomTimeoutMs(context)
  context.set({ role: { name: 'prospective', ballot, endsAtMs } })
  if (isMajority(ballot.granted.length, state.voters)) becomeCandidate(context)
  else askForVotes(context)
}

/**
 * Votes for itself in the next epoch. Vote and, if that is a majority already, leadership are
 * persisted at once.
 */
export function becomeCandidate(context: StepContext): void {
  const { state } = context
  assert(context.role('prospective') !== null, 'Only a prospective replica becomes candidate')
  const ballot = newBallot(context)
  enterEpoch(context, state.epoch + 1)
  const endsAtMs = context.nowMs + randomTimeoutMs(context)
  context.set({
    votedFor: state.self,
    role: { name: 'candidate', ballot, endsAtMs, isLost: false },
  })
  if (isMajority(ballot.granted.length, state.voters)) return becomeLeader(context)
  context.persist()
  askForVotes(context)
}

/** Sends a vote request to each voter that has not answered and whose retry time has come. */
export function askForVotes(context: StepContext): void {
  const { state, nowMs } = context
  const { role, self, epoch, log, timings } = state
  if (role.name !== 'prospective' && role.name !== 'candidate') return
  const askAtMs = new Map(role.ballot.askAtMs)
  for (const voter of otherVoters(state)) {
    if ((askAtMs.get(voter.id) ?? Infinity) > nowMs) continue
    askAtMs.set(voter.id, nowMs + timings.requestTimeoutMs * timeoutFactor(state))
    const to = addressOf(state, voter)
    if (to === null) continue
    const { id, directoryId } = voter
    const request = {
      kind: 'vote',
      epoch,
      candidate: self,
      voter: { id, directoryId },
      lastEpoch: lastEpochOf(log),
      lastOffset: log.end,
      preVote: role.name === 'prospective',
    } as const
    context.do({ kind: 'send', to, request })
    // If the voter has moved, only a leader can store that.
    const listed = state.listedAddresses.get(id) ?? to
    if (!isSameAddress(listed, to)) context.do({ kind: 'send', to: { id, ...listed }, request })
  }
  context.set({ role: { ...role, ballot: { ...role.ballot, askAtMs } } })
}

export function becomeLeader(context: StepContext): void {
  const { state, nowMs } = context
  const { epoch, self, log } = state
  const candidate = context.role('candidate')
  assert(candidate !== null, 'Only a candidate becomes leader')
  const { granted } = candidate.ballot
  context.set({
    leader: { id: self.id, endpoint: knownEndpoint(state, self.id) },
    retries: 0,
    role: {
      name: 'leader',
      epochStart: log.end,
      sinceMs: nowMs,
      granted,
      replicas: new Map<string, ReplicaProgress>(),
      parked: [],
      beginAtMs: new Map(otherVoters(state).map(({ id }) => [id, nowMs] as const)),
      change: null,
      announced: new Map(),
      fullDisk: null,
    },
  })
  context.persist()
  const voters = votersToWrite(state)
  context.do({ kind: 'appendEpochStart', epoch, grantingVoters: granted, voters })
}

/** Until the voter set has a new listener, nodes that move to it try its protocol on the old port. */
function announcesAtOnce({ kraftVersion, voters, self, selfEndpoints }: QuorumState): boolean {
  const stored = voters.find((voter) => isVoter([voter], self))?.endpoints ?? selfEndpoints
  const isNew = (name: string): boolean => !stored.some((endpoint) => endpoint.name === name)
  return kraftVersion === 0 || selfEndpoints.some(({ name }) => isNew(name))
}

/**
 * The voter set that a new leader must write into the log, or null when the log has the right one.
 */
function votersToWrite(state: QuorumState): VoterSet | null {
  if (state.kraftVersion === 0) return null
  const own = state.voters.find(({ id }) => id === state.self.id)
  const moved =
    own !== undefined &&
    state.selfEndpoints.length > 0 &&
    !sameEndpoints(own.endpoints, state.selfEndpoints)
  if (!moved) return state.controlHistory.at(-1)?.isBootstrap === true ? state.voters : null
  // All addresses change in one record, because its own new one makes this node trust the others.
  return state.voters.map((voter) => {
    const endpoints = voter === own ? state.selfEndpoints : endpointsOf(state, voter)
    return endpoints.length === 0 ? voter : { ...voter, endpoints }
  })
}

/** Gives up leadership and ranks the other voters as successors, longest log first. */
export function resign(context: StepContext): void {
  const { state } = context
  const role = context.role('leader')
  assert(role !== null, 'Only a leader resigns')
  const endOf = (id: number, directoryId: string): number =>
    role.replicas.get(replicaName({ id, directoryId }))?.end ?? -1
  const candidates = otherVoters(state)
    .map(({ id, directoryId }) => ({ id, directoryId, end: endOf(id, directoryId) }))
    .toSorted((a, b) => b.end - a.end || a.id - b.id)
    .map(({ id, directoryId }) => ({ id, directoryId }))
  context.set({
    silentLeader: null,
    role: {
      name: 'resigned',
      endsAtMs: context.nowMs + randomTimeoutMs(context),
      askAtMs: new Map(candidates.map(({ id }) => [id, context.nowMs] as const)),
      candidates,
    },
    fetching: { kind: 'idle', atMs: Infinity },
  })
  leaveLeadership(context, role)
}

/** Adopts a higher epoch, or the leader of the current one, that another node reports. */
export function observe(context: StepContext, leaderInfo: Omit<LeaderAndEpoch, 'errorCode'>): void {
  const { state } = context
  const { epoch, leaderEndpoint } = leaderInfo
  if (epoch < state.epoch) return
  // Ignore reports that this node leads. They may refer to a leadership before a restart.
  const leaderId = leaderInfo.leaderId === state.self.id ? null : leaderInfo.leaderId
  if (leaderId === null) {
    if (epoch > state.epoch) becomeUnattached(context, epoch)
    return
  }
  if (epoch > state.epoch || state.leader === null) {
    return becomeFollower(context, epoch, leaderId, leaderEndpoint)
  }
  if (state.leader.id !== leaderId) return onSecondLeader(context, state.leader.id, leaderId)
  if (state.role.name === 'unattached') {
    becomeFollower(context, epoch, leaderId, leaderEndpoint)
    // This node just gave up on that leader, and the peers know no other yet. Pause briefly.
    return context.set({ fetching: { kind: 'idle', atMs: context.nowMs + DISCOVERY_EVERY_MS } })
  }
  if (leaderEndpoint !== null && state.leader.endpoint === null) {
    context.set({ leader: { id: leaderId, endpoint: leaderEndpoint } })
  }
}

/**
 * A replica believes any node that claims to lead, since it may not know the newest voters. So one
 * false request can give an epoch a second leader by name, which must stop nobody. Two that really
 * lead write different records under one epoch, which no replica could tell apart later.
 */
function onSecondLeader(context: StepContext, knownId: number, reportedId: number): void {
  const { state } = context
  const { epoch, voters, log } = state
  const isAmongVoters = (nodeId: number): boolean => voters.some(({ id }) => id === nodeId)
  if (!isAmongVoters(reportedId)) return
  if (isAmongVoters(knownId) || lastEpochOf(log) === epoch) {
    const message = `Cannot go on: epoch ${epoch} has two leaders, ${knownId} and ${reportedId}`
    return context.do({ kind: 'fail', message })
  }
  // The stored leader of an epoch never changes, so only an election brings this replica back.
  if (isVoterNow(state)) becomeUnattached(context, epoch + 1)
}

// Checks for requests that only the leader may answer.

/** The high watermark to report; null until the epoch's first record is committed (KAFKA-12619). */
export function leaderHighWatermark({ role, highWatermark }: QuorumState): number | null {
  if (role.name !== 'leader' || highWatermark === null) return null
  return highWatermark > role.epochStart ? highWatermark : null
}

/** NONE if this replica leads the epoch `asked`, otherwise the error code. */
export function leaderErrorCode({ role, epoch }: QuorumState, asked: number): number {
  if (role.name === 'resigned') return errorCodes.NOT_LEADER_OR_FOLLOWER
  if (asked < epoch) return errorCodes.FENCED_LEADER_EPOCH
  if (asked > epoch) return errorCodes.UNKNOWN_LEADER_EPOCH
  return role.name === 'leader' ? errorCodes.NONE : errorCodes.NOT_LEADER_OR_FOLLOWER
}
