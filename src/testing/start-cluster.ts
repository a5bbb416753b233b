import type { ClusterOptions, TestCluster } from './api/cluster.ts'
import { ClusterHandle } from './cluster-handle.ts'
import { ExistingKafka } from './existing-kafka.ts'
import { LocalCluster } from './local/local-cluster.ts'
import { checkClusterOptions } from './options.ts'

/**
 * Starts a cluster in this process: by default three brokers on free ports, with their files in
 * memory. The process stays alive until the cluster is closed.
 *
 * @throws TestClusterError
 */
export async function startCluster(options: ClusterOptions = {}): Promise<TestCluster> {
  checkClusterOptions(options)
  const existing = options.existing ?? existingBootstrap()
  const backend =
    existing === false ? new LocalCluster(options, null) : new ExistingKafka(existing, options)
  return await ClusterHandle.open(backend, options)
}

/**
 * Marks tests that an existing Kafka cannot run: `needsFaults(test)('name', body)`. Returns
 * `test.skip` if HIGHWATER_TEST_BOOTSTRAP is set, and otherwise `test`. Also takes `describe`.
 */
export function needsFaults<Test extends { readonly skip: unknown }>(test: Test): Test['skip'] {
  return existingBootstrap() === false ? test : test.skip
}

function existingBootstrap(): string | false {
  return process.env['HIGHWATER_TEST_BOOTSTRAP'] || false
}
