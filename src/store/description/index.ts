/** What the commands and the console show of a store. No library loads this. */
export type { KeyRange, RowText, StoreContents, StoreSummary } from './contents.ts'
export { loadStore } from './load.ts'
export type { LoadLimits } from './load.ts'
export { describeStoreRecord, isStoreVersion } from './store-records.ts'
