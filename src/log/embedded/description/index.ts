/** What the commands and the console show of a log. No library loads this. */
export { describeRecords } from './description.ts'
export type { ChangeRow, ChangesQuery, LogDescription, LogSummary } from './description.ts'
export { describeDirectory } from './directory.ts'
export { growthOf } from './growth.ts'
export { operateDirectory } from './operated-directory.ts'
export { describeStoreRecord, isStoreVersion } from './store-records.ts'
export { effectsOf, planLogTrim } from './trim-plan.ts'
export type { OperatedLog, TrimPlan } from './trim-plan.ts'
