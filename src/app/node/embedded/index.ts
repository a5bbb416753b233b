/** `highwater/node`: a node in your own program. See docs/guides/embedded-node.md. */
export type * from './api.ts'
export { NodeError } from './errors.ts'
export type { NodeErrorCode } from './errors.ts'
export { startNode } from './start-node.ts'
