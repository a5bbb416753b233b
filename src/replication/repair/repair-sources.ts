/** Chooses the replicas to ask for a damaged range. Pure. */
import type { PartitionImage } from '../../metadata/index.ts'

/**
 * Lists the other live replicas in the order to ask them: the leader, the ISR, then the rest. An
 * out-of-sync replica may still have old records. Asking it is safe, because the log verifies the
 * batches whoever sends them.
 */
export function repairSources(
  { replicas, isr, leader }: Pick<PartitionImage, 'replicas' | 'isr' | 'leader'>,
  nodeId: number,
  isAlive: (brokerId: number) => boolean,
): number[] {
  const rankOf = (id: number): number => (id === leader ? 0 : isr.includes(id) ? 1 : 2)
  return replicas
    .filter((id) => id !== nodeId && isAlive(id))
    .toSorted((a, b) => rankOf(a) - rankOf(b))
}
