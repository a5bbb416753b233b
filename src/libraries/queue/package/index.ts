/** `highwater/queue`: a job queue on share groups. See docs/guides/job-queue.md. */
export type { ConnectionOptions } from '#client/options'
export type * from '../api.ts'
export { richJson } from '../codecs.ts'
export { FinalError, QueueError, RetryError } from '../errors.ts'
export type { QueueErrorCode } from '../errors.ts'
export { deleteQueue, openQueue } from './open-queue.ts'
