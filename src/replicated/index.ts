export { ReplicatedLog } from './log.ts'
export { ReplicatedMachine } from './state-machine.ts'
