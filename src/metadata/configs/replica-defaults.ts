/** How many copies a partition gets, and how many must be in sync, where no setting says so. */
import { replicationFactorOf } from '../image/partition.ts'

/** With this many replicas, a partition can do without one and still keep two copies of each record. */
const DEFAULT_REPLICAS = 3

/**
 * How many replicas a partition needs in sync for a write with acks=all. Replicas that are being
 * added do not count.
 *
 * @param configured `min.insync.replicas`; null if it is set nowhere
 */
export function minIsrOf(
  configured: number | null,
  { replicas, addingReplicas = [] }: Replicas,
): number {
  const count = replicationFactorOf({ replicas, addingReplicas })
  return Math.min(configured ?? (count >= DEFAULT_REPLICAS ? 2 : 1), count)
}

interface Replicas {
  readonly replicas: readonly number[]
  readonly addingReplicas?: readonly number[]
}
