/** Checks for requests that only the leader may answer. */
import { errorCodes } from '../../protocol/index.ts'
import type { QuorumState } from './state.ts'

/** The high watermark to report; null until the epoch's first record is committed (KAFKA-12619). */
export function leaderHighWatermark({ role, highWatermark }: QuorumState): number | null {
  if (role.name !== 'leader' || highWatermark === null) return null
  return highWatermark > role.epochStart ? highWatermark : null
}

/** NONE if this replica leads the epoch `asked`, otherwise the error code. */
export function leaderProblem({ role, epoch }: QuorumState, asked: number): number {
  if (role.name === 'resigned') return errorCodes.NOT_LEADER_OR_FOLLOWER
  if (asked < epoch) return errorCodes.FENCED_LEADER_EPOCH
  if (asked > epoch) return errorCodes.UNKNOWN_LEADER_EPOCH
  return role.name === 'leader' ? errorCodes.NONE : errorCodes.NOT_LEADER_OR_FOLLOWER
}
