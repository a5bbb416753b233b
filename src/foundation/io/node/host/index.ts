/**
 * What only the web console needs of a real machine: a thread for its requests, and other programs.
 * `foundation/io/index.ts` does not export these, so a node loads them only with the console.
 */
export { filesWrittenBy, readFolder } from './folders.ts'
export { answerParent, HandlerThread } from './handler-thread.ts'
export type { ThreadRequest, ThreadResponse } from './handler-thread.ts'
export { bytesInPageCache } from './page-cache.ts'
