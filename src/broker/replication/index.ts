/** Runs this node's replicas: leads or follows each partition, and maintains its ISR. */
export { PendingAcks } from './requests/acks.ts'
export type { PendingAck } from './requests/acks.ts'
export {
  countRecordsLostOnPowerLoss,
  countRecordsFsyncedOnFewerReplicas,
} from './leader/unflushed-records.ts'
export { FetchSessionCache } from './requests/fetch-session.ts'
export type { FetchContext } from './requests/fetch-session.ts'
export type { PartitionFetchParams } from './requests/session-partitions.ts'
// An abandoned append is not committed yet, and its request has timed out or its client has left.
export { AbandonedAppends, awaitMinBytes } from './requests/waiting.ts'
export type { Acks, AppendOutcome } from './leader/append.ts'
export { skipWhileCaughtUp } from './leader/idle-follower.ts'
export type { RestorePartitionData } from './leader/restore.ts'
export { awaitLowWatermark } from './requests/log-start-wait.ts'
export type { BrokerTopicMetrics } from './local-replica.ts'
export { Partition } from './partition.ts'
export { emptyFetch, failedFetch, storageErrorOutcome } from './requests/partition-read.ts'
export type { FetchOutcome, FetchSpec } from './requests/partition-read.ts'
export { Partitions } from './partitions.ts'
export type { EffectiveTopicConfig } from './policy.ts'
export type { ProduceWaitOutcome, FetchWaiters } from './requests/waiting.ts'
// A newly elected leader sends these probes to check whether another replica has a better log.
export { isLogEndProbe } from './log-verification/probes.ts'
export { ProducerOrderGuard } from './leader/refused-batches.ts'
export { awaitsNewLog, wasAddedBetween } from './added-replicas.ts'
export type { DegradedDisk } from './disk-handover-driver.ts'
