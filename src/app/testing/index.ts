/** `highwater/testing`: a real Kafka cluster inside the test process. See docs/guides/testing.md. */
export type * from './api/cluster.ts'
export type * from './api/faults.ts'
export type * from './api/observing.ts'
export type * from './api/security.ts'
export type * from './api/simulation.ts'
export { TestClusterError } from './errors.ts'
export type { TestClusterErrorCode } from './errors.ts'
export { needsFaults, simulate, startCluster } from './entry-points.ts'
