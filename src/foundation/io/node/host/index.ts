/**
 * Exports the host access that only the web console needs: a thread for its requests, reading
 * folders, running other programs, and measuring the page cache. `foundation/io/index.ts` does not
 * export these, so a node loads them only with the console.
 */
export { filesWrittenBy, readFolder } from './folders.ts'
export { answerParent, HandlerThread } from './handler-thread.ts'
export type { ThreadRequest, ThreadResponse } from './handler-thread.ts'
export { bytesInPageCache } from './page-cache.ts'
