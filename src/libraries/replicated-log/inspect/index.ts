/**
 * Exports the functions with which the command line, the doctor and the console list, describe,
 * trim and delete replicated logs.
 */
export type { ChangeRow, LogDescription } from '#libraries/state-machine/description'
export { deleteLog, describeLog, findLog, listLogs, sizesOf, statusesOf } from './logs.ts'
export type { LogStatus } from './logs.ts'
export { operateLog, planTopicTrim } from './operated-log.ts'
export { effectsOf } from '#libraries/state-machine/description'
export { readersIn } from './archived-readers.ts'
