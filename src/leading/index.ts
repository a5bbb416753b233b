export { appendAtEnd, AppendAtEndClient } from './append-at-end.ts'
export type { AppendedAtEnd } from './append-at-end.ts'
export { PartitionHistories } from './histories.ts'
export {
  askGate,
  findLeader,
  findPartition,
  findRecovered,
  findTopic,
  findWritable,
  findWritableLeader,
  forClients,
  withPartition,
} from './lookup.ts'
export type { FoundPartition, LeadingNode, TopicGate, TopicRef } from './lookup.ts'
export type { ConnectTo } from './peer-calls.ts'
export type { ShareCensus, ShareCounts } from './share/census.ts'
export { DeadLetterProducer } from './share/dead-letter-producer.ts'
export { Reminders } from './share/reminders.ts'
export { ShareLeader } from './share/share-leader.ts'
export type { SharePartitionResponse } from './share/share-leader.ts'
export { ShareStateClient } from './share-state/client.ts'
export { PartitionEnds } from './share-state/partition-ends.ts'
export { MarkerSender } from './transactions/marker-sender.ts'
export { MarkerWriter } from './transactions/marker-writer.ts'
export { RETRIABLE_VERDICTS, UNVERIFIED, Verifier } from './transactions/verifier.ts'
