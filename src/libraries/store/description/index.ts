/**
 * Exports the functions with which the command line, the console and the metrics inspect a store.
 * The libraries that programs import do not load this code.
 */
export { readBacklog } from './backlog.ts'
export type { RowRange, ShownRow, StoreContents, StoreSummary } from './contents.ts'
export { loadStore } from './load.ts'
export type { LoadLimits, StoreSource } from './load.ts'
export { findLostRecords } from './lost-records.ts'
export { keyText, startOf } from './row-text.ts'
export { describeStoreRecord, isOfStore, isStoreVersion, isUpkeep } from './store-records.ts'
export { isOverdue, waitText } from './waits.ts'
export type { PartitionError, StoreBacklog, Wait } from './waits.ts'
