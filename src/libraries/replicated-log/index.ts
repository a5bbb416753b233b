/**
 * Exports the replicated log's internals to other modules, including the moves to and from a
 * directory. The public entry point is `package/index.ts`.
 */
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
