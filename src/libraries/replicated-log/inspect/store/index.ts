/**
 * Inspects a store's rows and backlog. Separate from `../index.ts`, which nodes and job queues load
 * too.
 */
export { waitText } from '#libraries/store/description'
export { withInboxLags } from './inbox-lag.ts'
export { findStores, readStoreInCluster } from './read-store.ts'
export { readStoreStatus, StoreWatch } from './status.ts'
export type { StoreReading, StoreStatus } from './status.ts'
