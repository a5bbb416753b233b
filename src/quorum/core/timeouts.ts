/**
 * The quorum's timeouts of the moment. With fixed ones, voters that need longer for an election than
 * the timeout allows would interrupt each other for ever.
 */
import type { QuorumState } from './state.ts'

const GROWTH_MAX = 8

/** Timeouts grow while this node is slow, and double with each election that brings no leader. */
export function growthOf({ slowdown, unledEpochs }: QuorumState): number {
  return Math.max(slowdown, Math.min(2 ** (unledEpochs - 1), GROWTH_MAX))
}

export function electionTimeoutMs(state: QuorumState): number {
  return state.timings.electionTimeoutMs * growthOf(state)
}

export function fetchTimeoutMs(state: QuorumState): number {
  return state.timings.fetchTimeoutMs * growthOf(state)
}
