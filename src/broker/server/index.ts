/** The Kafka protocol server: listeners, admission control, API handlers and metrics. */
export { registerBackupMetrics } from './metrics/backup-metrics.ts'
export { registerBrokerMetrics } from './metrics/broker-metrics.ts'
export { registerExporterMetrics } from './metrics/exporter/index.ts'
export { registerNodeMetrics } from './metrics/node-metrics.ts'
export { startMetricsHistoryDeferred } from './history/start-soon.ts'
export {
  archiverHandlers,
  storeReaderHandlers,
  controllerHandlers,
  handlers,
} from './handlers/index.ts'
export { readCacheMemoryOf } from './admission/response-memory.ts'
export { KafkaServer } from './kafka-server.ts'
export type { OpenListenerGroup } from './kafka-server.ts'
export type { ListenerGroup } from './kafka-server.ts'
export { withImpersonation } from './connections/impersonation.ts'
export { hasNotControllerError } from './not-controller.ts'
export { ProducerIdManager } from './producer-ids.ts'
export type { ProducerIdBlock } from './producer-ids.ts'
export type {
  Broker,
  LogDirCordon,
  ListenerAddress,
  NodeServices,
  QuorumAdmin,
  ServerSettings,
} from './services.ts'
export { isInternalTopic } from './topic-names.ts'
export { openBatchScanPool } from './summaries/summarizer.ts'
