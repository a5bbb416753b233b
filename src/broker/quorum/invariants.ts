/**
 * The rules on which the quorum's promises rest. All functions throw AssertionError.
 *
 * {@link checkStep} runs in production, before the driver performs any effect of the step. The
 * simulator runs the other checks between any two events.
 */
import { assert } from '#foundation/base'
import { lastEpochOf } from './core/log-shape.ts'
import type { LogShape } from './core/log-shape.ts'
import type { QuorumEffect, QuorumEvent, QuorumState } from './core/state.ts'

export function checkStep(
  before: QuorumState,
  event: QuorumEvent,
  after: QuorumState,
  effects: readonly QuorumEffect[],
): void {
  assert(after.epoch >= before.epoch, 'The epoch of the quorum never falls')
  if (after.epoch === before.epoch) {
    const { votedFor, leader } = before
    assert(votedFor === null || votedFor === after.votedFor, 'A replica votes once in an epoch')
    assert(leader === null || leader.id === after.leader?.id, 'An epoch has one leader')
  }
  const committedEnd = before.highWatermark ?? 0
  assert((after.highWatermark ?? 0) >= committedEnd, 'The high watermark never falls')
  const keptEnd = Math.min(committedEnd, before.log.end)
  assert(after.log.end >= keptEnd, 'Committed records are never truncated')
  // A start restores its election from the file.
  checkPersisted(event.kind === 'started' ? after : before, after, effects)
  for (const effect of effects) checkEffect(after, effect)
}

/** A changed epoch, vote or leader is on disk before this replica acts on it. */
function checkPersisted(
  before: QuorumState,
  after: QuorumState,
  effects: readonly QuorumEffect[],
): void {
  let stored = { epoch: before.epoch, votedFor: before.votedFor, leaderId: leaderIdOf(before) }
  const isStored = (): boolean =>
    stored.epoch === after.epoch &&
    stored.votedFor === after.votedFor &&
    stored.leaderId === leaderIdOf(after)
  for (const effect of effects) {
    if (effect.kind === 'persistElection') stored = effect.election
    else if (actsOnElection(effect)) assert(isStored(), 'An election is stored before it is told')
  }
  assert(isStored(), 'Each change of the epoch, the vote or the leader is stored')
}

function leaderIdOf({ leader }: QuorumState): number | null {
  return leader?.id ?? null
}

function actsOnElection(effect: QuorumEffect): boolean {
  if (effect.kind === 'answer') return effect.reply.kind === 'vote'
  if (effect.kind !== 'send') return effect.kind === 'appendEpochStart'
  return effect.request.kind === 'vote' || effect.request.kind === 'beginEpoch'
}

function checkEffect({ role, epoch, log, canVote }: QuorumState, effect: QuorumEffect): void {
  switch (effect.kind) {
    case 'appendEpochStart':
    case 'appendVoters':
      return assert(role.name === 'leader' && effect.epoch === epoch, 'Only the leader appends')
    case 'append':
    case 'truncate':
    case 'installSnapshot':
      return assert(role.name === 'follower', 'Only a follower takes over the log of another')
    case 'commit':
      return assert(effect.highWatermark <= log.end, 'Only records in the log are committed')
    case 'send': {
      // The leader counts a voter's fetch as an acknowledgement.
      const { request } = effect
      const isEarly = request.kind === 'fetch' && canVote && request.offset > log.durableEnd
      return assert(!isEarly, 'A voter acknowledges only what it has flushed')
    }
    default:
  }
}

export function checkState(state: QuorumState): void {
  const { log, epoch, highWatermark, controlHistory, role, self } = state
  checkShape(log)
  assert(lastEpochOf(log) <= epoch, 'No record is of a later epoch than its replica')
  assert((highWatermark ?? 0) <= log.end, 'The high watermark is within the log')
  const votersEnd = controlHistory.at(-1)?.offsetEnd ?? 0
  assert(votersEnd <= log.end, 'The voters come from a record that is in the log')
  if (role.name !== 'leader') return
  assert(leaderIdOf(state) === self.id && state.votedFor === self, 'A leader has voted for itself')
  assert(role.epochStart <= log.end, 'A leader keeps the records that it was elected with')
  for (const { end } of role.replicas.values()) {
    assert((end ?? 0) <= log.end, 'No replica has acknowledged more than its leader has')
  }
}

function checkShape({ base, epochs, durableEnd, end }: LogShape): void {
  assert(base.offsetEnd <= end && durableEnd <= end, 'The log starts and is durable below its end')
  for (const [index, { epoch, startOffset }] of epochs.entries()) {
    const next = epochs[index + 1] ?? { epoch: Infinity, startOffset: end }
    assert(epoch < next.epoch && startOffset < next.startOffset, 'The epochs of the log ascend')
  }
}

/** Holds while no effect is under way. */
export function checkAgainstLog(
  { log: shape, highWatermark }: QuorumState,
  log: { readonly logEnd: number; readonly durableEnd: number },
  deliveredEnd: number,
): void {
  assert(shape.end === log.logEnd, 'The core knows where the metadata log ends')
  assert(shape.durableEnd <= log.durableEnd, 'The core counts only flushed records as durable')
  assert(deliveredEnd <= (highWatermark ?? 0), 'The listener gets only committed records')
}
