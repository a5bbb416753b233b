/** What the commands and the console show of either log. No library loads this. */
export { describeRecords } from './description.ts'
export type {
  ChangeRow,
  ChangesQuery,
  LogDescription,
  LogSummary,
  RecordSource,
} from './description.ts'
export { growthOf } from './growth.ts'
export { effectsOf, planLogTrim } from './trim-plan.ts'
export type { OperatedLog, TrimPlan } from './trim-plan.ts'
