/**
 * Describes an embedded or a replicated log for the command line and the console. The libraries
 * that programs import do not load this code.
 */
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
