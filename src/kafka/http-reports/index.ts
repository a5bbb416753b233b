/** The types of the JSON that a node's HTTP port serves under `/api`. Nodes write it and clients read it. */
export { isNewFork } from './backup.ts'
export type {
  ArchiverReport,
  BackupReport,
  ReportedGap,
  ReportedLine,
  ReportedPoint,
} from './backup.ts'
export type {
  CommittedOffsetsReport,
  HighWatermarksReport,
  MetricsHistory,
  RunLengthSeries,
  SampledValue,
  TopicFilter,
  TrafficMetric,
  TrafficReport,
} from './history.ts'
export type {
  BriefReplica,
  DurabilityReport,
  LeaderKnowledge,
  LogDirDurability,
  NodeEvent,
  NodeReport,
  RefusedWrite,
  ReplicaDurability,
  ShareGroupReport,
  SharePartitionReport,
} from './node.ts'
