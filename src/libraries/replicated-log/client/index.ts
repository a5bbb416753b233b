/** The log and the machine without the moves, which need the embedded log's engine. */
export type { LogError } from '#storage/log'
export type { LogRecord } from '#libraries/state-machine'
export type { LogSettings } from '../api.ts'
export { ReplicatedLog } from '../log.ts'
export { ReplicatedMachine } from '../state-machine.ts'
export { planLogTopics } from '../storage/topics.ts'
export { TopicReader } from '../topic-reader.ts'
export { builtInMachines } from './built-in-machines.ts'
