/** Exports the queue's internals to other modules. The public entry point is `package/index.ts`. */
export { declareQueue } from './admin/declaration.ts'
export type { Declaration, DeclaredTopic } from './admin/declaration.ts'
export { eraseQueue } from './admin/erase.ts'
export { readProgress } from './admin/progress.ts'
export type { QueueProgress } from './admin/progress.ts'
export { QueueAdmin } from './admin/queue-admin.ts'
export type { QueueStatus, ScheduleEntry } from './admin/queue-admin.ts'
export {
  checkQueueExists,
  deleteQueue,
  listQueues,
  noQueueError,
  planQueueDeletion,
  runQueueDeletion,
} from './admin/queues.ts'
export { adoptRestoredTopics } from './admin/restored.ts'
export type { QueueDeletion } from './admin/queues.ts'
export { retryOrDeleteDeadLetters } from './admin/remove-dead-letters.ts'
export type {
  DeadLetter,
  HistoryEntry,
  Job,
  JobCounts,
  JobStatus,
  QueueOptions,
  Timing,
} from './api.ts'
export { FinalError, QueueError } from './errors.ts'
export { JobQueue } from './job-queue.ts'
export { loadReplicatedLog } from './state/replicated-log.ts'
export { SharedState } from './state/shared-state.ts'
export type { StoredJob } from './storage/backlog.ts'
export { countDeadLetters, readDeadLetters } from './storage/dead-letters.ts'
export type { StoredDeadLetter } from './storage/dead-letters.ts'
export { JobStore } from './storage/job-store.ts'
export { layoutOf, findQueueNames, topicsOf } from './storage/layout.ts'
export type { QueueLayout } from './storage/layout.ts'
export { readSizeLimits, setUpQueue } from './storage/setup.ts'
