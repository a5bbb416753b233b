export type { Acks } from './produce.ts'
export { Producer } from './producer.ts'
