/** Lets other processes find a running node by its directory. Imports no server code. */
export { describeOwner, HOST_LOCK, readRunningNode } from './format.ts'
export type { Addresses } from './format.ts'
