/**
 * The contract between the console's page and its back end. This file exports only types. The few
 * functions that both sides use are in `order.ts` and `text.ts`.
 */
export type * from './access.ts'
export type * from './calls.ts'
export type * from './job-queues.ts'
export type * from './logs.ts'
export type * from './nodes.ts'
export type * from './schemas.ts'
export type * from './views.ts'
export type * from './topics.ts'
export type * from './groups.ts'
