/** The body of `startCluster`. */
import type { ClusterOptions, TestCluster } from './api/cluster.ts'
import { ClusterHandle } from './cluster-handle.ts'
import { ExistingKafka } from './existing-kafka.ts'
import { LocalCluster } from './local/local-cluster.ts'
import { checkClusterOptions } from './options.ts'

export function openCluster(
  options: ClusterOptions,
  existingByDefault: string | false,
): Promise<TestCluster> {
  checkClusterOptions(options)
  const { existing = existingByDefault } = options
  const backend =
    existing === false ? new LocalCluster(options, null) : new ExistingKafka(existing, options)
  return ClusterHandle.open(backend, options)
}
