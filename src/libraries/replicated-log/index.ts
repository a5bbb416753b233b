export { ReplicatedLog } from './log.ts'
export {
  cancelMoveToCluster,
  cancelMoveToDirectory,
  moveToCluster,
  moveToDirectory,
} from './move/move.ts'
export { ReadOnlyMachine } from './read-only/state-machine.ts'
export { ReplicatedMachine } from './state-machine.ts'
export { openReplicatedStore } from './open-store.ts'
export type { StoreSeams } from './open-store.ts'
