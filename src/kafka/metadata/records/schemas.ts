/**
 * The layout of each metadata record, in the order of their type numbers (the schemas in Apache
 * Kafka's metadata module).
 */
import {
  array,
  bool,
  bytes,
  field,
  float64,
  int16,
  int32,
  int64,
  int8,
  message,
  nullable,
  string,
  uint16,
  uuid,
} from '#kafka/codec'

/**
 * A broker process joined the cluster. The record's offset is the broker's epoch, and until the
 * broker is caught up it stands fenced. Version 1 (metadata.version 7) adds the controlled
 * shutdown, 2 the ZooKeeper migration flag (never set since 4.0), 3 the log directories, 4 which of
 * them are cordoned.
 */
export const RegisterBrokerRecord = message(
  { name: 'RegisterBrokerRecord', key: 0, versions: [0, 4], flexibleSince: 0 },
  {
    brokerId: int32,
    isMigratingZkBroker: field(bool, { since: 2 }),
    /** Drawn at random by each process; tells a retry from a second process with the same id. */
    incarnationId: uuid,
    brokerEpoch: int64,
    endPoints: array({ name: string, host: string, port: uint16, securityProtocol: int16 }),
    /** Every finalized feature must lie within the broker's range. */
    features: array({ name: string, minSupportedVersion: int16, maxSupportedVersion: int16 }),
    rack: nullable(string),
    fenced: field(bool, { default: true }),
    inControlledShutdown: field(bool, { since: 1 }),
    /** Ids of the log directories that are online. */
    logDirs: field(array(uuid), { since: 3, tag: 0 }),
    /** Directories that take no new replicas; null until the broker has said so in a heartbeat. */
    cordonedLogDirs: field(nullable(array(uuid), 4), { since: 4, tag: 1, default: null }),
  },
)

/** A broker left the cluster for good. */
export const UnregisterBrokerRecord = message(
  { name: 'UnregisterBrokerRecord', key: 1, versions: [0, 0], flexibleSince: 0 },
  { brokerId: int32, brokerEpoch: int64 },
)

/** A new topic: its name and id. Its partitions follow in the same batch. */
export const TopicRecord = message(
  { name: 'TopicRecord', key: 2, versions: [0, 0], flexibleSince: 0 },
  { name: string, topicId: uuid },
)

/**
 * The whole state of a partition, written when it is created and into snapshots. Version 1
 * (metadata.version 17) adds the log directories, 2 (23) the eligible leader replicas of KIP-966.
 */
export const PartitionRecord = message(
  { name: 'PartitionRecord', key: 3, versions: [0, 2], flexibleSince: 0 },
  {
    partitionId: field(int32, { default: -1 }),
    topicId: uuid,
    /** Preferred leader first. */
    replicas: array(int32),
    isr: array(int32),
    removingReplicas: array(int32),
    addingReplicas: array(int32),
    /** -1: nobody leads. */
    leader: field(int32, { default: -1 }),
    /** 1 while the leader still recovers from an unclean election, else 0. */
    leaderRecoveryState: field(int8, { tag: 0, default: 0 }),
    leaderEpoch: field(int32, { default: -1 }),
    partitionEpoch: field(int32, { default: -1 }),
    /** The log directory of each replica, in the order of `replicas`. */
    directories: field(array(uuid), { since: 1 }),
    eligibleLeaderReplicas: field(nullable(array(int32), 2), { since: 2, tag: 1, default: null }),
    lastKnownElr: field(nullable(array(int32), 2), { since: 2, tag: 2, default: null }),
  },
)

/** One configuration key of one resource. A null value takes the key away. */
export const ConfigRecord = message(
  { name: 'ConfigRecord', key: 4, versions: [0, 0], flexibleSince: 0 },
  { resourceType: int8, resourceName: string, name: string, value: nullable(string) },
)

/**
 * What changed in a partition: only fields that differ are on the wire. Every record raises the
 * partition epoch; one that names a leader raises the leader epoch too. Version 1 (metadata.version
 * 17) adds the log directories, 2 (23) the eligible leader replicas of KIP-966.
 */
export const PartitionChangeRecord = message(
  { name: 'PartitionChangeRecord', key: 5, versions: [0, 2], flexibleSince: 0 },
  {
    partitionId: field(int32, { default: -1 }),
    topicId: uuid,
    isr: field(nullable(array(int32)), { tag: 0, default: null }),
    /** -2: as before; -1: nobody leads now. */
    leader: field(int32, { tag: 1, default: -2 }),
    replicas: field(nullable(array(int32)), { tag: 2, default: null }),
    removingReplicas: field(nullable(array(int32)), { tag: 3, default: null }),
    addingReplicas: field(nullable(array(int32)), { tag: 4, default: null }),
    /** -1: as before; 0: recovered; 1: recovering. */
    leaderRecoveryState: field(int8, { tag: 5, default: -1 }),
    directories: field(nullable(array(uuid), 1), { since: 1, tag: 8, default: null }),
    eligibleLeaderReplicas: field(nullable(array(int32), 2), { since: 2, tag: 6, default: null }),
    lastKnownElr: field(nullable(array(int32), 2), { since: 2, tag: 7, default: null }),
  },
)

/** A broker became fenced. Only in logs of metadata.version 5 and older; read, never written. */
export const FenceBrokerRecord = message(
  { name: 'FenceBrokerRecord', key: 7, versions: [0, 0], flexibleSince: 0 },
  { id: int32, epoch: int64 },
)

/** A broker became alive. Only in logs of metadata.version 5 and older; read, never written. */
export const UnfenceBrokerRecord = message(
  { name: 'UnfenceBrokerRecord', key: 8, versions: [0, 0], flexibleSince: 0 },
  { id: int32, epoch: int64 },
)

/** A topic is gone, with all its partitions and its configuration. */
export const RemoveTopicRecord = message(
  { name: 'RemoveTopicRecord', key: 9, versions: [0, 0], flexibleSince: 0 },
  { topicId: uuid },
)

/**
 * A delegation token was created or renewed (metadata.version 14). Its secret is derived, not
 * stored.
 */
export const DelegationTokenRecord = message(
  { name: 'DelegationTokenRecord', key: 10, versions: [0, 0], flexibleSince: 0 },
  {
    /** Principals are written as `type:name`. */
    owner: string,
    requester: string,
    renewers: array(string),
    issueTimestamp: int64,
    /** No renewal reaches beyond this time. */
    maxTimestamp: int64,
    expirationTimestamp: int64,
    tokenId: string,
  },
)

/** A user's SCRAM credential for one mechanism (metadata.version 11). */
export const UserScramCredentialRecord = message(
  { name: 'UserScramCredentialRecord', key: 11, versions: [0, 0], flexibleSince: 0 },
  {
    name: string,
    /** 1: SCRAM-SHA-256; 2: SCRAM-SHA-512. */
    mechanism: int8,
    salt: bytes,
    storedKey: bytes,
    serverKey: bytes,
    iterations: int32,
  },
)

/**
 * The finalized level of a feature; 0 takes the feature away. A log or snapshot begins with the one
 * for `metadata.version`, which says how to read the rest, so this schema can never change.
 */
export const FeatureLevelRecord = message(
  { name: 'FeatureLevelRecord', key: 12, versions: [0, 0], flexibleSince: 0 },
  { name: string, featureLevel: int16 },
)

/** One quota value of one client entity. */
export const ClientQuotaRecord = message(
  { name: 'ClientQuotaRecord', key: 14, versions: [0, 0], flexibleSince: 0 },
  {
    /** `user`, `client-id` or `ip`, each with a name; null is the default entity of that type. */
    entity: array({ entityType: string, entityName: nullable(string) }),
    key: string,
    value: float64,
    remove: bool,
  },
)

/** A block of producer ids went to a broker: the next block begins at `nextProducerId`. */
export const ProducerIdsRecord = message(
  { name: 'ProducerIdsRecord', key: 15, versions: [0, 0], flexibleSince: 0 },
  { brokerId: int32, brokerEpoch: field(int64, { default: -1 }), nextProducerId: int64 },
)

/**
 * What changed in a broker's registration. Written at the lowest version that can say it: 0 for
 * fencing, 1 for controlled shutdown, 2 for log directories, 3 for cordoned ones.
 */
export const BrokerRegistrationChangeRecord = message(
  { name: 'BrokerRegistrationChangeRecord', key: 17, versions: [0, 3], flexibleSince: 0 },
  {
    brokerId: int32,
    brokerEpoch: int64,
    /** 1: fenced now; -1: alive now; 0: as before. */
    fenced: field(int8, { tag: 0 }),
    /** 1: shutting down now; 0: as before. */
    inControlledShutdown: field(int8, { since: 1, tag: 1 }),
    /** The directories that are online now; empty: as before. */
    logDirs: field(array(uuid), { since: 2, tag: 2 }),
    /** null: as before. */
    cordonedLogDirs: field(nullable(array(uuid), 3), { since: 3, tag: 3, default: null }),
  },
)

/** One rule of access control. The int8 codes are those of the ACL requests. */
export const AccessControlEntryRecord = message(
  { name: 'AccessControlEntryRecord', key: 18, versions: [0, 0], flexibleSince: 0 },
  {
    id: uuid,
    resourceType: int8,
    resourceName: string,
    patternType: int8,
    principal: string,
    host: string,
    operation: int8,
    permissionType: int8,
  },
)

/** One rule of access control is gone. */
export const RemoveAccessControlEntryRecord = message(
  { name: 'RemoveAccessControlEntryRecord', key: 19, versions: [0, 0], flexibleSince: 0 },
  { id: uuid },
)

/** Changes nothing. Lets the high watermark of an idle quorum move, so that its health shows. */
export const NoOpRecord = message(
  { name: 'NoOpRecord', key: 20, versions: [0, 0], flexibleSince: 0 },
  {},
)

/**
 * A step of the migration from ZooKeeper. Clusters that went through 3.x hold it; it means nothing
 * now.
 */
export const ZkMigrationStateRecord = message(
  { name: 'ZkMigrationStateRecord', key: 21, versions: [0, 0], flexibleSince: 0 },
  { zkMigrationState: int8 },
)

/** A user's SCRAM credential for one mechanism is gone. */
export const RemoveUserScramCredentialRecord = message(
  { name: 'RemoveUserScramCredentialRecord', key: 22, versions: [0, 0], flexibleSince: 0 },
  { name: string, mechanism: int8 },
)

/**
 * The records up to the next end or abort apply together or not at all, even across batches
 * (KIP-868, metadata.version 13).
 */
export const BeginTransactionRecord = message(
  { name: 'BeginTransactionRecord', key: 23, versions: [0, 0], flexibleSince: 0 },
  { name: field(nullable(string), { tag: 0, default: null }) },
)

/** Commits the records of the open metadata transaction. */
export const EndTransactionRecord = message(
  { name: 'EndTransactionRecord', key: 24, versions: [0, 0], flexibleSince: 0 },
  {},
)

/** Discards the records of the open metadata transaction. */
export const AbortTransactionRecord = message(
  { name: 'AbortTransactionRecord', key: 25, versions: [0, 0], flexibleSince: 0 },
  { reason: field(nullable(string), { tag: 0, default: null }) },
)

/** A delegation token expired or was taken back. */
export const RemoveDelegationTokenRecord = message(
  { name: 'RemoveDelegationTokenRecord', key: 26, versions: [0, 0], flexibleSince: 0 },
  { tokenId: string },
)

/** A controller's listeners and feature ranges (metadata.version 15). */
export const RegisterControllerRecord = message(
  { name: 'RegisterControllerRecord', key: 27, versions: [0, 0], flexibleSince: 0 },
  {
    controllerId: int32,
    incarnationId: uuid,
    /** Left over from the migration from ZooKeeper: false. */
    zkMigrationReady: bool,
    endPoints: array({ name: string, host: string, port: uint16, securityProtocol: int16 }),
    features: array({ name: string, minSupportedVersion: int16, maxSupportedVersion: int16 }),
  },
)

/**
 * The eligible leader replicas of a topic are forgotten, of all topics if the name is empty:
 * written when `min.insync.replicas` changes (metadata.version 23).
 */
export const ClearElrRecord = message(
  { name: 'ClearElrRecord', key: 28, versions: [0, 0], flexibleSince: 0 },
  { topicName: string },
)

/** A controller left the cluster for good (metadata.version 33, KIP-1312). */
export const UnregisterControllerRecord = message(
  { name: 'UnregisterControllerRecord', key: 29, versions: [0, 0], flexibleSince: 0 },
  { controllerId: int32 },
)
