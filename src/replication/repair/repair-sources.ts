/** Who may have what is damaged here. Pure. */
import type { PartitionImage } from '../../metadata/index.ts'

/**
 * The other replicas of a partition that are alive, in the order in which to ask them: the leader, those in sync, the rest. These may still have what is old
 * enough; that it is the same is proven by the batches themselves, whoever sends them.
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
