/**
 * Exports the replicated log and its state machine without the code that moves a log to or from a
 * directory, because that code needs the embedded log's storage engine.
 */
export type { LogError } from '#storage/log'
export type { LogRecord } from '#libraries/state-machine'
export type { LogSettings } from '../api.ts'
export { ReplicatedLog } from '../log.ts'
export { ReplicatedMachine } from '../state-machine.ts'
export { planLogTopics } from '../storage/topics.ts'
export { TopicReader } from '../topic-reader.ts'
export { builtInMachines } from './built-in-machines.ts'
