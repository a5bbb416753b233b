/** Replicated logs as the commands, the doctor and the console see them. */
export type { ChangeRow, LogDescription } from '#libraries/state-machine/description'
export { deleteLog, describeLog, findLog, listLogs, sizesOf, statusesOf } from './logs.ts'
export type { LogStatus } from './logs.ts'
export { operateLog, planTopicTrim } from './operated-log.ts'
export { effectsOf } from '#libraries/state-machine/description'
export { readersIn } from './archived-readers.ts'
