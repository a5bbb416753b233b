import { startCluster } from '../../src/testing/index.ts'
import type { ClusterOptions, TestCluster } from '../../src/testing/index.ts'

/** A cluster of `highwater/testing`. Use it wherever real processes and real files are not the point. */
export function startTestCluster(options: ClusterOptions = {}): Promise<TestCluster> {
  return startCluster({ existing: false, openConnections: 'ignore', timeoutMs: 40_000, ...options })
}
