/** The cluster's metadata as records and as an immutable image, and all configuration keys. */
export {
  archiverCandidates,
  backupFeatureNames,
  backupRetentions,
  electedArchiver,
  isOnlyStamped,
  longestRetentionMs,
  STAMPS_KEY,
  stampsIn,
} from './archiver.ts'
export type { BrokerRetention } from './archiver.ts'
export { erasuresIn, erasuresOf, ERASURES_KEY, formatErasures } from './erasures.ts'
export { formatIdReservation, idReservationsIn, RESERVED_IDS_KEY } from './schema-ids.ts'
export type { IdReservation } from './schema-ids.ts'
export { brokerConfig, brokerConfigNames, brokerConfigs } from './configs/broker/broker-configs.ts'
export type { BrokerConfigName, BrokerConfigValue } from './configs/broker/broker-configs.ts'
export { consumerAssignorOf } from './configs/broker/groups.ts'
export {
  checkBrokerConfigs,
  checkDynamicBrokerConfigs,
  mayBeSecret,
} from './configs/checks/broker-check.ts'
export type { CheckedBrokerConfigs } from './configs/checks/broker-check.ts'
export { BrokerSettings, configSources } from './configs/broker-settings.ts'
export type { ConfigSource, KeyLookup, SettingFailure } from './configs/broker-settings.ts'
export { listenerPrefix, withoutListenerPrefix } from './configs/broker/listener-keys.ts'
export { isSensitive } from './configs/definition.ts'
export type { ConfigDefinition, ConfigType } from './configs/definition.ts'
export {
  describeBrokerConfigs,
  describeDefaultBrokerConfigs,
  describeGroupConfigs,
  describeLogger,
  describeTopicConfigs,
  documentationOf,
} from './configs/describe.ts'
export type { DescribedConfig, ConfigSynonym } from './configs/describe.ts'
export { conflictingBrokerConfigs, conflictingTopicConfigs } from './configs/hindered.ts'
export {
  joinWarnings,
  conflictingConfigsWarning,
  ineffectiveConfigsWarning,
  reasonInDocumentation,
  whyIneffectiveOnBroker,
  whyIneffectiveOnTopic,
} from './configs/ineffective.ts'
export { planListeners, securityProtocolIds } from './configs/listeners.ts'
export type { Listener, ListenerPlan, SecurityProtocol } from './configs/listeners.ts'
export {
  assuredMinIsr,
  DEFAULT_REPLICAS,
  defaultMinIsr,
  defaultMinIsrOfTopic,
  expectedBrokerCount,
  fewerReplicasWarning,
  minIsrOf,
  withReplicaDefaults,
} from './configs/replica-defaults.ts'
export type { InternalTopic, ReplicationKey } from './coordinator-topics.ts'
export { ADDING_REPLICAS_KEY, REDUCED_REPLICAS_KEY, topicsListedIn } from './internal-replicas.ts'
export type { ReplicasKey } from './internal-replicas.ts'
export { convertSynonym, synonymsOfTopicKey } from './configs/synonyms.ts'
export { checkGroupConfigs } from './configs/checks/group-check.ts'
export { DEAD_LETTER_TOPIC, groupConfig, groupConfigNames } from './configs/group/group-configs.ts'
export { GroupSettings, groupSettings, shareOffsetReset } from './configs/group/group-settings.ts'
export type { OffsetReset } from './configs/group/group-configs.ts'
export { checkTopicConfigs } from './configs/checks/topic-check.ts'
export {
  flushesTransactionsIn,
  flushOf,
  flushPurposeOf,
  hasEnoughRacks,
  racksIn,
} from './configs/flush-rules.ts'
export type {
  Flush,
  FlushFacts,
  FlushPartition,
  FlushPurpose,
  Racks,
} from './configs/flush-rules.ts'
export { resolveTopicConfig, topicSettings } from './configs/topic-settings.ts'
export type { TopicCompressionType, TopicSettings } from './configs/topic-settings.ts'
export { topicConfig, topicConfigNames } from './configs/topic/topic-configs.ts'
export type { TopicConfigName } from './configs/topic/topic-configs.ts'
export { formatConfig, parseConfig } from './configs/value.ts'
export type { ConfigProblem, Parsed } from './configs/value.ts'
export { nameVariables } from './configs/checks/other-keys.ts'
export type { Variables } from './configs/checks/other-keys.ts'
export { MetadataError } from './error.ts'
export type { MetadataErrorCode } from './error.ts'
export {
  ADDRESS_RANGES_SINCE,
  CORDONED_DIRS_SINCE,
  CORDONED_LOG_DIRS,
  DEAD_LETTERS_SINCE,
  defaultFeatureLevels,
  GROUP_VERSION,
  LOG_DIRECTORIES_SINCE,
  METADATA_VERSION,
  METADATA_VERSION_DEFAULT,
  METADATA_VERSION_LATEST,
  METADATA_VERSION_MIN,
  KRAFT_VERSION,
  KRAFT_VERSION_1_SINCE,
  metadataVersionLevel,
  metadataVersionName,
  SHARE_VERSION,
  STREAMS_VERSION,
  supportedFeatures,
  TRANSACTION_VERSION,
  UNREGISTER_CONTROLLER_SINCE,
} from './features.ts'
export {
  decodeRecord,
  encodeRecord,
  NEWEST_RECORD_VERSIONS_SINCE,
  recordVersion,
} from './records/framing.ts'
export {
  formatRestoreMark,
  isRestoring,
  mayBeRestored,
  RESTORE_KEY,
  RESTORED_EPOCH_LEAP,
  RESTORED_PRODUCER_ID_MIN,
  restoreMarkOf,
} from './restore-mark.ts'
export type { RestoreMark } from './restore-mark.ts'
export { unsupportedTopicReason, unknownTopicSetting } from './topic-support.ts'
export {
  COORDINATOR_TOPICS,
  coordinatorPartition,
  coordinatorTopics,
  javaStringHash,
  INTERNAL_TOPICS,
  OFFSETS_TOPIC,
  replicationKeysOf,
  SCHEMAS_TOPIC,
  SHARE_STATE_TOPIC,
  TRANSACTIONS_TOPIC,
} from './coordinator-topics.ts'
export type { CoordinatorTopic, TopicLayout } from './coordinator-topics.ts'
export type { FeatureRange } from './features.ts'
export { AclsEditor, noAcls, patternKey, patternTypes } from './image/acls.ts'
export type { AclImage, AclsImage } from './image/acls.ts'
export { endpointOf, hasDirectory, isDirectoryOnline } from './image/brokers.ts'
export type {
  BrokerImage,
  ClusterDelta,
  ClusterImage,
  ControllerImage,
  Endpoint,
} from './image/brokers.ts'
export { quotaEntityKey } from './image/client-quotas.ts'
export type { ClientQuota, ClientQuotaEntity, ClientQuotasImage } from './image/client-quotas.ts'
export { configResourceTypes } from './image/configs.ts'
export type { ConfigResource, ConfigsImage, ResourceConfig } from './image/configs.ts'
export type {
  DelegationToken,
  DelegationTokensImage,
  ScramCredential,
  ScramImage,
} from './image/credentials.ts'
export type { FeaturesImage, MetadataDelta, MetadataImage, Provenance } from './image/image.ts'
export { applyRecords, emptyImage, ImageEditor } from './image/image.ts'
export type { ReplicaDiskFault } from './image/partition.ts'
export {
  diskFaultOf,
  diskFaultOfDirectory,
  blocksCatchingUp,
  replicasAwaitedBy,
  replicasToRemain,
  directoryIds,
  onlyRemovesReplicas,
  replicationFactorOf,
} from './image/partition.ts'
export type { PartitionImage } from './image/partition.ts'
export type { PartitionDelta, TopicImage, TopicsDelta, TopicsImage } from './image/topics.ts'
export { MetadataLoader } from './loader.ts'
export type { CommittedBatch } from './loader.ts'
export { metadataRecord, metadataRecords, recordSchemas } from './records/record.ts'
export type { MetadataRecord, MetadataRecordType, RecordOf, RecordValue } from './records/record.ts'
export { partitionRecord, snapshotRecords } from './snapshot.ts'
