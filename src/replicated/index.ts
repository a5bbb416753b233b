export { LogError, SharedTask } from '../log/embedded/machine/index.ts'
export type { LogSettings } from './api.ts'
export { ReplicatedLog } from './log.ts'
export {
  cancelMoveToCluster,
  cancelMoveToDirectory,
  moveToCluster,
  moveToDirectory,
} from './move/move.ts'
export { ReplicatedMachine } from './state-machine.ts'
