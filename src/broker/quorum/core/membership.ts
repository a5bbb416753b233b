/**
 * A replica asks the leader to update its endpoints, add it as a voter, or remove the voter entry
 * of its lost disk (KIP-853).
 */
import { leaderAddress } from '../network/peers.ts'
import type { Outgoing, QuorumState } from './state.ts'
import { isVoterNow } from './transitions.ts'
import type { StepContext } from './step-context.ts'
import { isVoter, KRAFT_VERSION_MAX, KRAFT_VERSION_MIN, sameEndpoints } from './voters.ts'
import type { Voter } from './voters.ts'

/** Sends at most one request per fetch timeout, until the voter set is correct. */
export function sendVoterChange(context: StepContext): void {
  const { state, nowMs } = context
  const role = context.role('follower')
  if (role === null || !role.hasFetched || nowMs < role.voterChangeAtMs) return
  context.setRole('follower', { voterChangeAtMs: nowMs + state.timings.fetchTimeoutMs })
  const to = leaderAddress(state, context.random)
  const request = neededRequest(state, role.hasAnnounced)
  if (request?.kind === 'removeVoter') context.set({ isReplacingVoter: true })
  else if (isVoter(state.voters, state.self)) context.set({ isReplacingVoter: false })
  if (to !== null && request !== null) context.do({ kind: 'send', to, request })
}

/** This replica as it should appear in the voter set. */
export function ownVoter({ self, selfEndpoints }: QuorumState): Voter {
  const range = { kraftVersionMin: KRAFT_VERSION_MIN, kraftVersionMax: KRAFT_VERSION_MAX }
  return { ...self, endpoints: selfEndpoints, ...range }
}

function neededRequest(state: QuorumState, hasAnnounced: boolean): Outgoing | null {
  const { self, selfEndpoints, canVote, kraftVersion, epoch, voters } = state
  if (!canVote || selfEndpoints.length === 0) return null
  const voter = ownVoter(state)
  if (kraftVersion === 0) {
    // Each leader must hear this once, or it cannot raise kraft.version (version-upgrade.ts).
    return isVoterNow(state) && !hasAnnounced ? { kind: 'updateVoter', epoch, voter } : null
  }
  const known = voters.find(({ id }) => id === self.id)
  if (known !== undefined && isVoter([known], self)) {
    return isVoterNow(state) && isOutdated(known, voter)
      ? { kind: 'updateVoter', epoch, voter }
      : null
  }
  const replaces = known === undefined ? state.isReplacingVoter : state.replacesLostVoter
  if (!(state.autoJoin || replaces) || !isCaughtUp(state)) return null
  return known === undefined ? { kind: 'addVoter', voter } : { kind: 'removeVoter', voter: known }
}

function isOutdated(known: Voter, voter: Voter): boolean {
  const isRangeSame =
    known.kraftVersionMin === voter.kraftVersionMin &&
    known.kraftVersionMax === voter.kraftVersionMax
  return !isRangeSame || !sameEndpoints(known.endpoints, voter.endpoints)
}

function isCaughtUp({ role, log }: QuorumState): boolean {
  if (role.name !== 'follower' || role.leaderHighWatermark === null) return false
  return log.end >= role.leaderHighWatermark
}
