import { wholeBatches } from '../../records/index.ts'

/**
 * Archived batches keep their leader epochs. These must not fall, and must lie below the leader's,
 * or replicas could not tell where their logs diverge. Returns what is wrong, or null.
 */
export function archivedEpochProblem(
  batches: Buffer,
  latestEpoch: number,
  currentEpoch: number,
): string | null {
  for (const { baseOffset, leaderEpoch } of wholeBatches(batches)) {
    // Batches from before Kafka had leader epochs carry -1.
    if (leaderEpoch === -1) continue
    if (leaderEpoch < latestEpoch || leaderEpoch >= currentEpoch) {
      return `the batch at offset ${baseOffset} has leader epoch ${leaderEpoch}, wanted ${Math.max(0, latestEpoch)} to ${currentEpoch - 1}`
    }
    latestEpoch = leaderEpoch
  }
  return null
}
