/** Implements `startCluster`: checks the options, and opens a local cluster or an existing Kafka. */
import type { ClusterOptions, TestCluster } from './api/cluster.ts'
import { ClusterHandle } from './cluster-handle.ts'
import { ExistingKafka } from './existing-kafka.ts'
import { LocalCluster } from './local/local-cluster.ts'
import { checkClusterOptions } from './options.ts'
import { checkSocketsWork } from './real-time.ts'

export async function openCluster(
  options: ClusterOptions,
  existingByDefault: string | false,
): Promise<TestCluster> {
  checkClusterOptions(options)
  await checkSocketsWork()
  const { existing = existingByDefault } = options
  const backend =
    existing === false ? new LocalCluster(options, null) : new ExistingKafka(existing, options)
  return await ClusterHandle.open(backend, options)
}
