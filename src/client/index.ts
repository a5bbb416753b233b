export { formatAddress, parseBootstrap } from './address.ts'
export type { Address } from './address.ts'
export { askAhead } from './ask-ahead.ts'
export { Backoff, backoffMs, retry, withRetries } from './backoff.ts'
export { controllerAnswers, guardChanges } from './change-guard.ts'
export { ClusterClient } from './cluster-client.ts'
export type { ClientIo, TopicMetadata } from './cluster-client.ts'
export { ConnectionPool, SECOND_CALL } from './connection-pool.ts'
export {
  ArgumentError,
  checkError,
  errorsPerAddress,
  isAuthenticationFailure,
  KafkaError,
  MissingPermissionError,
  isRetriable,
  isTimeout,
  AuthenticationError,
  UnreachableError,
  wasClosedByBroker,
} from './errors.ts'
export { DELAYED_SUFFIX, JOB_QUEUE_CLIENT_ID } from './job-queue-names.ts'
export { nullOnError } from './partial.ts'
export { askLeaders, findLeaders, findLeaderships } from './partitions.ts'
export type { PartitionAnswer, TopicSelection } from './partitions.ts'
export type { ConsumedRecord, ProducedRecord, RecordSource } from './record.ts'
export { lookUpTopic } from './topic-lookup.ts'
export { CONNECT_MS, waitForCluster } from './wait-for-cluster.ts'
