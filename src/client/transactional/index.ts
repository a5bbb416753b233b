export { TransactionalProducer } from './producer.ts'
