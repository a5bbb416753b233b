/** Runs this node's replicas: leads or follows each partition, and maintains its ISR. */
export { PendingAcks } from './requests/acks.ts'
export type { PendingAck } from './requests/acks.ts'
export {
  countRecordsLostOnPowerLoss,
  countRecordsFsyncedOnFewerReplicas,
} from './leader/unflushed-records.ts'
export { FetchSessions } from './requests/fetch-session.ts'
export type { FetchPlan } from './requests/fetch-session.ts'
export type { PartitionFetchParams } from './requests/session-partitions.ts'
// An abandoned append is not committed yet, and its request has timed out or its client has left.
export { AbandonedAppends, awaitBytes } from './requests/waiting.ts'
export type { Acks, AppendOutcome } from './leader/append.ts'
export { markFollowerIdle } from './leader/idle-follower.ts'
export type { RestoreStep } from './leader/restore.ts'
export { awaitLogStart } from './requests/log-start-wait.ts'
export type { TopicTraffic } from './local-replica.ts'
export { Partition } from './partition.ts'
export { emptyFetch, failedFetch, storageError } from './requests/partition-read.ts'
export type { FetchOutcome, FetchSpec } from './requests/partition-read.ts'
export { Partitions } from './partitions.ts'
export type { TopicPolicy } from './policy.ts'
export type { CommitOutcome, DataWaiters } from './requests/waiting.ts'
// A newly elected leader sends these probes to check whether another replica has a better log.
export { isLogEndProbe } from './vetting/probes.ts'
export { RefusedBatches } from './leader/refused-batches.ts'
