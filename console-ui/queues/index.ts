/** The pages of the job queues and the logs. They are one file, which loads when the first opens. */
export { LogPanel } from '../logs/log.tsx'
export { Logs } from '../logs/logs.tsx'
export { OldLettersAddress, QueuePanel } from './queue.tsx'
export { Queues } from './queues.tsx'
