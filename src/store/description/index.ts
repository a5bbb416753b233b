/** What the commands and the console show of a store's records. No library loads this. */
export { describeStoreRecord, isStoreVersion } from './store-records.ts'
