/** The pages of the job queues. They are a file of their own, which loads when the first opens. */
export { OldLettersAddress, QueuePanel } from './queue.tsx'
export { Queues } from './queues.tsx'
