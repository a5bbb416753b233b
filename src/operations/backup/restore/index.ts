export { RestoreError } from './error.ts'
export type { NewBroker, RestoreOptions, RestoreReport, RestoreTarget } from './options.ts'
export { nodesThatRan, prepareRestore, restorePrepared } from './prepared.ts'
export { restoreNode, restoreNodes } from './restore-node.ts'
