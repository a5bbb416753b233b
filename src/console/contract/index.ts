/** All that the page and the back end know of each other. Types only; the few rules that both apply are in `order.ts` and `text.ts`. */
export type * from './access.ts'
export type * from './calls.ts'
export type * from './job-queues.ts'
export type * from './nodes.ts'
export type * from './schemas.ts'
export type * from './views.ts'
export type * from './topics.ts'
export type * from './groups.ts'
