/**
 * Computes a partition's replicas when a reassignment begins, completes or is cancelled
 * (PartitionReassignmentReplicas and PartitionReassignmentRevert in Apache Kafka, KIP-455). While a
 * reassignment runs, `replicas` lists the target replicas in their order, then the replicas that
 * are being removed.
 */
import { replicasAwaitedBy } from '#kafka/metadata'

/** The part of a partition that a reassignment concerns. */
export interface Assignment {
  readonly replicas: readonly number[]
  readonly isr: readonly number[]
  readonly addingReplicas: readonly number[]
  readonly removingReplicas: readonly number[]
}

export function isReassigning({
  addingReplicas,
  removingReplicas,
}: Pick<Assignment, 'addingReplicas' | 'removingReplicas'>): boolean {
  return addingReplicas.length > 0 || removingReplicas.length > 0
}

/**
 * The replicas that the partition has when its reassignment is completed, or has now if there is
 * none.
 */
export function targetReplicas({
  replicas,
  removingReplicas,
}: Pick<Assignment, 'replicas' | 'removingReplicas'>): readonly number[] {
  return replicas.filter((id) => !removingReplicas.includes(id))
}

/** What the partition becomes when its reassignment can be completed now, else null. */
export function completedReassignment(
  partition: Assignment,
): Pick<Assignment, 'replicas' | 'isr'> | null {
  const { removingReplicas } = partition
  if (!isReassigning(partition)) return null
  const isr = partition.isr.filter((id) => !removingReplicas.includes(id))
  const replicas = targetReplicas(partition)
  if (isr.length === 0 || replicas.length === 0) return null
  return replicasAwaitedBy(partition).every((id) => isr.includes(id)) ? { replicas, isr } : null
}

/**
 * The first state of a reassignment to `target`. It replaces any running reassignment. A replica
 * that the old one was adding:
 * - still counts as being added if `target` has it, so completion waits for it and cancellation
 *   removes it;
 * - is otherwise removed at once, or later if only such replicas are in sync.
 */
export function beginReassignment(
  { replicas, isr, addingReplicas: added }: Assignment,
  target: readonly number[],
): Assignment {
  const isWanted = (id: number): boolean => target.includes(id) || !added.includes(id)
  const areOthersInSync = isr.some(isWanted)
  const kept = replicas.filter((id) => isWanted(id) || (!areOthersInSync && isr.includes(id)))
  const removingReplicas = ascending(kept.filter((id) => !target.includes(id)))
  const isNew = (id: number): boolean => !kept.includes(id) || added.includes(id)
  return {
    replicas: [...target, ...removingReplicas],
    isr: isr.filter((id) => kept.includes(id)),
    addingReplicas: ascending(target.filter(isNew)),
    removingReplicas,
  }
}

/** A partition's state after its reassignment is cancelled. */
export interface Reverted {
  readonly replicas: readonly number[]
  readonly isr: readonly number[]
  /** Only added replicas were in sync, so the first original replica is forced into the ISR. */
  readonly unclean: boolean
}

export function revertedReassignment({ replicas, isr, addingReplicas }: Assignment): Reverted {
  const original = replicas.filter((id) => !addingReplicas.includes(id))
  const inSync = isr.filter((id) => !addingReplicas.includes(id))
  const unclean = inSync.length === 0
  return { replicas: original, isr: unclean ? original.slice(0, 1) : inSync, unclean }
}

function ascending(ids: readonly number[]): number[] {
  return [...ids].sort((a, b) => a - b)
}
