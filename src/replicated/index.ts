export { ReplicatedLog } from './log.ts'
export {
  cancelMoveToCluster,
  cancelMoveToDirectory,
  moveToCluster,
  moveToDirectory,
} from './move/move.ts'
export { ReplicatedMachine } from './state-machine.ts'
