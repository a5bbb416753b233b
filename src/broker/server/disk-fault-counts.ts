/**
 * Counts the replicas that have left the ISR because of a degraded disk. The counts are computed
 * once for each version of the topics' metadata.
 */
import { diskFaultOf } from '#kafka/metadata'
import type { MetadataImage } from '#kafka/metadata'

interface DiskFaultCount {
  readonly broker: number
  readonly cause: string
  replicas: number
}

const known = new WeakMap<MetadataImage['topics'], readonly DiskFaultCount[]>()

export function diskFaultCounts({ topics }: MetadataImage): readonly DiskFaultCount[] {
  return known.getOrInsertComputed(topics, () => count(topics))
}

function count(topics: MetadataImage['topics']): DiskFaultCount[] {
  const counts: DiskFaultCount[] = []
  for (const { partitions } of topics) {
    for (const partition of partitions) {
      if (partition.isr.length === partition.replicas.length) continue
      for (const broker of partition.replicas) {
        const cause = diskFaultOf(partition, broker)
        if (cause === null) continue
        const same = counts.find((it) => it.broker === broker && it.cause === cause)
        if (same === undefined) counts.push({ broker, cause, replicas: 1 })
        else same.replicas += 1
      }
    }
  }
  return counts
}
