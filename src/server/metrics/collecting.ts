/** What collectors share. All of it takes one step for each partition: see `Samples`. */
import type { Samples } from '../../io/index.ts'
import type { Partition } from '../../replication/index.ts'
import type { Broker } from '../services.ts'

/** One sample for each partition in use, unless its figure is null. */
export function* byPartition(
  broker: Broker,
  figure: (partition: Partition) => number | null,
): Samples {
  for (const partition of broker.partitions.active()) {
    const value = partition.isUsable ? figure(partition) : null
    const { topic, index } = partition
    yield value === null ? null : { labels: { topic, partition: String(index) }, value }
  }
}
