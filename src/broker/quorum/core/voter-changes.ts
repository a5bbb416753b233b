/**
 * Adds, removes and updates voters (KIP-853). Only one change runs at a time, and the leader must
 * first have committed a record in its epoch.
 */
import { errorCodes } from '#kafka/protocol'
import type { QuorumState, UpdateVoterCore } from './state.ts'
import type { StepContext } from './step-context.ts'
import { leaderHighWatermark, leaderErrorCode, replicaName } from './transitions.ts'
import { noteAnnouncement } from './version-upgrade.ts'
import { isVoter, sameEndpoints } from './voters.ts'
import type { ReplicaKey, Voter, VoterSet } from './voters.ts'

/** A new voter must have been caught up within this time. */
const CAUGHT_UP_WITHIN_MS = 60 * 60 * 1000

interface Problem {
  readonly errorCode: number
  readonly message: string
}

/** Why no change can begin now; null: it can. */
function changeProblem(state: QuorumState): Problem | null {
  const { role, kraftVersion, controlHistory, highWatermark } = state
  if (role.name !== 'leader') {
    return { errorCode: errorCodes.NOT_LEADER_OR_FOLLOWER, message: 'This node does not lead' }
  }
  if (leaderHighWatermark(state) === null) {
    const message = 'The leader has not committed anything in its epoch yet'
    return { errorCode: errorCodes.REQUEST_TIMED_OUT, message }
  }
  if (kraftVersion === 0) {
    const message =
      'The voters are configured on each node (kraft.version 0) and cannot be changed: raise kraft.version to 1 first'
    return { errorCode: errorCodes.UNSUPPORTED_VERSION, message }
  }
  const isPending =
    role.change !== null || (controlHistory.at(-1)?.offsetEnd ?? 0) > (highWatermark ?? 0)
  if (!isPending) return null
  const message = 'Another change of the voters is not committed yet'
  return { errorCode: errorCodes.REQUEST_TIMED_OUT, message }
}

/** Why the replica cannot be added; null: it can, as far as this node knows. */
export function addProblem(state: QuorumState, voter: Voter, nowMs: number): Problem | null {
  const problem = changeProblem(state)
  if (problem !== null) return problem
  if (state.voters.some(({ id }) => id === voter.id)) {
    const message = `Node ${voter.id} is a voter already`
    return { errorCode: errorCodes.DUPLICATE_VOTER, message }
  }
  if (voter.kraftVersionMax < state.kraftVersion || voter.kraftVersionMin > state.kraftVersion) {
    const message = `Node ${voter.id} does not support kraft.version ${state.kraftVersion}`
    return { errorCode: errorCodes.INVALID_REQUEST, message }
  }
  const { role } = state
  const replica = role.name === 'leader' ? role.replicas.get(replicaName(voter)) : undefined
  const caughtUpMs = replica?.lastCaughtUpMs ?? null
  if (caughtUpMs !== null && nowMs - caughtUpMs <= CAUGHT_UP_WITHIN_MS) return null
  const message = `Node ${voter.id} with directory ${voter.directoryId} has not caught up with the leader's log`
  return { errorCode: errorCodes.REQUEST_TIMED_OUT, message }
}

export function onAddVoterAsked(
  context: StepContext,
  token: number,
  voter: Voter,
  ackWhenCommitted: boolean,
): void {
  const problem = addProblem(context.state, voter, context.nowMs)
  if (problem !== null) return context.answer(token, { kind: 'plain', ...problem })
  change(context, [...context.state.voters, voter], token, ackWhenCommitted)
}

export function onRemoveVoterAsked(context: StepContext, token: number, key: ReplicaKey): void {
  const { state } = context
  const refuse = (problem: Problem): void => context.answer(token, { kind: 'plain', ...problem })
  const problem = changeProblem(state)
  if (problem !== null) return refuse(problem)
  const rest = state.voters.filter((voter) => replicaName(voter) !== replicaName(key))
  if (rest.length === state.voters.length) {
    const message = `Node ${key.id} with directory ${key.directoryId} is no voter`
    return refuse({ errorCode: errorCodes.VOTER_NOT_FOUND, message })
  }
  if (rest.length === 0) {
    const message = `Node ${key.id} is the only voter`
    return refuse({ errorCode: errorCodes.INVALID_REQUEST, message })
  }
  change(context, rest, token)
}

export function onUpdateVoterAsked(
  context: StepContext,
  token: number,
  request: UpdateVoterCore,
): void {
  const { state } = context
  const { voter, epoch } = request
  const answer = (errorCode: number): void => context.answer(token, { kind: 'plain', errorCode })
  const refusal = leaderErrorCode(state, epoch)
  if (refusal !== errorCodes.NONE) return answer(refusal)
  if (state.kraftVersion === 0) return answer(noteAnnouncement(context, voter))
  const problem = changeProblem(state)
  if (problem !== null) return answer(problem.errorCode)
  if (!isVoter(state.voters, voter)) return answer(errorCodes.VOTER_NOT_FOUND)
  if (voter.kraftVersionMax < state.kraftVersion) return answer(errorCodes.INVALID_REQUEST)
  const known = state.voters.find(({ id }) => id === voter.id)
  const isSame =
    known !== undefined &&
    sameEndpoints(known.endpoints, voter.endpoints) &&
    known.kraftVersionMin === voter.kraftVersionMin &&
    known.kraftVersionMax === voter.kraftVersionMax
  if (isSame) return answer(errorCodes.NONE)
  change(
    context,
    state.voters.map((other) => (other.id === voter.id ? voter : other)),
    token,
  )
}

/** The new voter set takes effect when it is appended. A majority of the new set commits it. */
function change(
  context: StepContext,
  voters: VoterSet,
  token: number,
  ackWhenCommitted = true,
): void {
  const offsetEnd = context.state.log.end + 1
  context.setRole('leader', { change: { token, offsetEnd, ackWhenCommitted } })
  context.do({ kind: 'appendVoters', epoch: context.state.epoch, voters })
}

/** The record could not be written: the voters are as before. */
export function onVotersRefused(context: StepContext): void {
  const token = context.role('leader')?.change?.token ?? null
  context.setRole('leader', { change: null })
  if (token === null) return
  const message = 'The disk of the metadata log is full'
  context.answer(token, { kind: 'plain', errorCode: errorCodes.KAFKA_STORAGE_ERROR, message })
}

/** After an append, answers a request that does not wait for the commit. */
export function onChangeAppended(context: StepContext): void {
  const pending = context.role('leader')?.change ?? null
  if (pending === null || pending.ackWhenCommitted || pending.token === null) return
  if (pending.offsetEnd > context.state.log.end) return
  context.setRole('leader', { change: { ...pending, token: null } })
  context.answer(pending.token, { kind: 'plain', errorCode: errorCodes.NONE })
}

/** Completes the pending change if the high watermark has passed it. */
export function onChangeCommitted(context: StepContext): void {
  const pending = context.role('leader')?.change ?? null
  if (pending === null || pending.offsetEnd > (context.state.highWatermark ?? 0)) return
  context.setRole('leader', { change: null })
  if (pending.token === null) return
  context.answer(pending.token, { kind: 'plain', errorCode: errorCodes.NONE })
}

export function onChangeAbandoned(context: StepContext, token: number): void {
  const pending = context.role('leader')?.change ?? null
  if (pending?.token === token) context.setRole('leader', { change: { ...pending, token: null } })
}
