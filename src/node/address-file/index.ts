/** How others find a running node by its directory. It imports nothing of the server. */
export { describeOwner, HOST_LOCK, readRunningNode } from './format.ts'
export type { Addresses } from './format.ts'
