export type { ConsumedRecord, ProducedRecord, RecordSource } from '../../client/index.ts'
