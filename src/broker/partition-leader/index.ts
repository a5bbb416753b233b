export { appendAtEnd, AppendAtEndClient } from './append-at-end.ts'
export type { AppendedAtEnd } from './append-at-end.ts'
export { PartitionHistories } from './histories.ts'
export {
  authorizeTopicRef,
  findLeaderEvenIfRestoring,
  findPartition,
  findLeaderAwaitingHighWatermark,
  findTopic,
  findWritable,
  findWritableLeader,
  hideIfRestoring,
  withPartition,
} from './lookup.ts'
export type { PartitionOrError, LeadingNode, TopicAuthorizer, TopicRef } from './lookup.ts'
export type { ConnectTo } from './peer-calls.ts'
export type { SharePartitionStats, ShareCounts } from './share/census.ts'
export { DeadLetterProducer } from './share/dead-letter-producer.ts'
export { Reminders } from './share/reminders.ts'
export { SharePartitionManager } from './share/share-leader.ts'
export type { SharePartitionResponse } from './share/share-leader.ts'
export { ShareStateClient } from './share-state/client.ts'
export { PartitionEnds } from './share-state/partition-ends.ts'
export { MarkerSender } from './transactions/marker-sender.ts'
export { MarkerWriter } from './transactions/marker-writer.ts'
export {
  RETRIABLE_VERIFICATION_ERRORS,
  VERIFICATION_UNAVAILABLE,
  TransactionVerifier,
} from './transactions/verifier.ts'
