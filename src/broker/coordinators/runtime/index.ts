export { applyBatch } from './batches.ts'
export type { Fold } from './batches.ts'
export { Coordinator } from './coordinator.ts'
export type { AnyCoordinator, CoordinatorOptions } from './coordinator.ts'
export { waitForLeader } from './histories.ts'
export type { Histories, PartitionId } from './histories.ts'
export { hasPartition, Step } from './machine.ts'
export type {
  Action,
  Decide,
  KnownTopic,
  LoggedRecord,
  Machine,
  RecordsProducer,
  RequestId,
  TopicsView,
  TransactionMarker,
} from './machine.ts'
export { coordinatorPartition } from '#kafka/metadata'
export type { Shard } from './shard-driver.ts'
export { ShardLogError } from './shard-log.ts'
export type { AppendedBatch, ShardLog } from './shard-log.ts'
