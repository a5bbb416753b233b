export type { NewBroker, RestoreOptions, RestoreReport, RestoreTarget } from './options.ts'
export { restoreNode, restoreNodes } from './restore-node.ts'
