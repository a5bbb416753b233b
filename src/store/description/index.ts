/** What the commands and the console show of a store. No library loads this. */
export type { RowRange, ShownRow, StoreContents, StoreSummary } from './contents.ts'
export { loadStore } from './load.ts'
export type { LoadLimits } from './load.ts'
export { findLostRecords } from './lost-records.ts'
export { keyText, startOf } from './row-text.ts'
export { describeStoreRecord, fillOf, isStoreVersion } from './store-records.ts'
