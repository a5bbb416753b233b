/**
 * The quorum's adaptive timeouts. With fixed timeouts, voters that need longer for an election than
 * the timeout allows would interrupt each other for ever.
 */
import type { QuorumState } from './state.ts'

const FACTOR_MAX = 8

/**
 * The factor by which timeouts are multiplied. It grows while this node is slow, and doubles with
 * each election that brings no leader.
 */
export function timeoutFactor({ timeoutMultiplier, leaderlessEpochs }: QuorumState): number {
  return Math.max(timeoutMultiplier, Math.min(2 ** (leaderlessEpochs - 1), FACTOR_MAX))
}

export function electionTimeoutMs(state: QuorumState): number {
  return state.timings.electionTimeoutMs * timeoutFactor(state)
}

export function fetchTimeoutMs(state: QuorumState): number {
  return state.timings.fetchTimeoutMs * timeoutFactor(state)
}
