export { brokersWith, findDownBrokers, listBrokers, unregisterBroker } from './brokers.ts'
export type { Broker } from './brokers.ts'
export { configLosses } from './config-losses.ts'
export {
  alterConfigs,
  alterTopicConfigs,
  configTarget,
  describeConfigs,
  describeConfigsAt,
  describeTopicConfigs,
  minInsyncReplicas,
  targetText,
} from './configs.ts'
export type { ConfigChange, ConfigKind, ConfigTarget, ConfigValue } from './configs.ts'
export { cordonBroker, isBrokerCordoned, uncordonBroker } from './cordon.ts'
export { deadLetterCounts } from './dead-letters.ts'
export { brokerSettings, readOnlyBrokerKeys, topicSettings } from './effective-configs.ts'
export type { Setting, Settings } from './effective-configs.ts'
export {
  levelText,
  listFeatures,
  parseFeatureLevel,
  updateFeatures,
  updateTypes,
} from './features.ts'
export type { FeatureLevel } from './features.ts'
export { deleteGroup, deleteOffsets } from './group-deletion.ts'
export {
  describeGroup,
  describeInBulk,
  findGroup,
  findGroupExpecting,
} from './group-description.ts'
export type { GroupDescription, GroupMember } from './group-description.ts'
export { deleteShareOffsets, groupOffsets, setGroupOffsets } from './group-offsets.ts'
export { askCoordinator, committedOffsets, listGroups } from './groups.ts'
export type { CommittedPartitionOffset, GroupKind, GroupRef, GroupSummary } from './groups.ts'
export type { PartitionWait } from './partition-waits.ts'
export type { Subtopology } from './streams-group.ts'
export { healthOf, isUnderMinIsr, lookAtCluster, problemsOf } from './health.ts'
export type { ClusterView, Health } from './health.ts'
export {
  groupLag,
  lagOfAll,
  lagOfGroups,
  outOfRangeText,
  compareWithLog,
  totalLag,
  unknownLags,
  unreadRecords,
} from './lag.ts'
export type { GroupLag, OutOfRange, PartitionLag } from './lag.ts'
export { rolesOn } from './broker-replicas.ts'
export type { BrokerRoles } from './broker-replicas.ts'
export { describeLogDirs } from './log-dirs.ts'
export type { LogDir } from './log-dirs.ts'
export {
  listLogDirMoves,
  logDirsOf,
  moveToLogDirs,
  placesOf,
  proposeLogDirs,
} from './log-dir-moves.ts'
export type { LogDirMove, LogDirs, ReplicaDir } from './log-dir-moves.ts'
export {
  endThrottle,
  GROWING,
  holdThrottle,
  throttleReassignments,
  heldRate,
} from './held-throttle.ts'
export { topicLosses, uncleanElectionLosses } from './losses.ts'
export { nearestName, nearestTopic, visibleTopics } from './nearest.ts'
export { checkOwners, LOG_SETTINGS, OwnedError } from './owner-guard.ts'
export type { PlannedChange } from './owner-guard.ts'
export { FLUSH_ON_APACHE, turnOnFlushing } from './flushing.ts'
export { ownerText, possibleTopicsOf, QUEUE_MARK } from '#foundation/base'
export type { OwnerName } from '#foundation/base'
export { listOwners, ownerOfTopic } from './owners.ts'
export type { Owner } from './owners.ts'
export { inheritsRetention, RetentionWatch } from './retention-watch.ts'
export { deleteRecords, deleteRecordsAt, electLeaders } from './partitions.ts'
export type { ElectionResult } from './partitions.ts'
export { describeQuorum, tryQuorum } from './quorum.ts'
export type { QuorumEndpoint, QuorumReplica, QuorumState } from './quorum.ts'
export { alterReassignments, listReassignments } from './reassignments.ts'
export type { Reassignment, ReassignmentAnswer } from './reassignments.ts'
export {
  checkGroupPermission,
  checkClusterPermissions,
  checkMayCreateTopics,
  checkTopicPermissions,
  isMissingPermission,
} from './permissions.ts'
export {
  clearThrottles,
  copyOf,
  findThrottles,
  hasThrottles,
  releaseThrottle,
  setThrottle,
  undoThrottle,
} from './throttle.ts'
export type { Copy } from './throttle.ts'
export { releaseLogDirThrottle, setLogDirThrottle } from './throttle-rates.ts'
export { describeTopics, selectedPartitions } from './topic-partitions.ts'
export type { PartitionState, TopicState } from './topic-partitions.ts'
export { findStalls, degradedDiskText, handedOverText } from './stalls.ts'
export type { Stalls } from './stalls.ts'
export { eraseTopics, erasureObstacles } from './erase.ts'
export { fitToPolicy, isRefusedSetting } from './topic-policy.ts'
export type { TopicPlan } from './topic-policy.ts'
export { topicSizes } from './topic-sizes.ts'
export {
  addPartitions,
  checkEnoughBrokers,
  createTopic,
  createTopics,
  createTopicWithOthers,
  deleteTopics,
  missingTopics,
} from './topics.ts'
export type { CreatedTopic, NewTopic } from './topics.ts'
export { plainSetting, readableSetting, unitOfSetting } from './units.ts'
export {
  deletesRecords,
  explainTrimError,
  planTrim,
  previewTrim,
  trim,
  trimmedText,
  whyNoTrim,
} from './trim.ts'
export type { Cut } from './trim.ts'
export { addVoter, findVoter, removeVoter, unregisterController } from './voters.ts'
export { withReplicas } from './topic-replicas.ts'
