/**
 * The names and supported levels of a cluster's feature flags (KIP-584), such as
 * `metadata.version`, and the levels from which Highwater enables each behavior.
 */

/** The feature that rules which records may be written. */
export const METADATA_VERSION = 'metadata.version'
/** 3.3-IV3, the oldest level that 4.x reads. */
export const METADATA_VERSION_MIN = 7
/**
 * 4.3-IV0, what new clusters get. No cluster can go back from the levels of 4.4, and Apache Kafka
 * 4.3 does not start at them. So an operator must ask for those.
 */
export const METADATA_VERSION_DEFAULT = 30
/** 4.4-IV2, the newest level that Highwater implements. */
export const METADATA_VERSION_LATEST = 33

/** The first metadata.version that records the log dirs of brokers and replicas (KIP-858). */
export const LOG_DIRECTORIES_SINCE = 17
/** The first metadata.version with cordoned log dirs, which take no new replicas (KIP-1066). */
export const CORDONED_DIRS_SINCE = 30
/** The broker key that names them. */
export const CORDONED_LOG_DIRS = 'cordoned.log.dirs'
/** The first metadata.version that allows a range of addresses as the host of an ACL. */
export const ADDRESS_RANGES_SINCE = 32
/** The first metadata.version with UnregisterControllerRecord (KIP-1312). */
export const UNREGISTER_CONTROLLER_SINCE = 33

/**
 * The quorum keeps the level of this feature in control records of its own, not in a feature
 * record.
 */
export const KRAFT_VERSION = 'kraft.version'
/** The metadata.version that kraft.version 1 needs. */
export const KRAFT_VERSION_1_SINCE = 21

/** 1: a newer format of the transaction log. 2: clients may use the protocol of KIP-890. */
export const TRANSACTION_VERSION = 'transaction.version'

/** 1: consumer groups (KIP-848). */
export const GROUP_VERSION = 'group.version'

/** 1: share groups (KIP-932). */
export const SHARE_VERSION = 'share.version'
/** The share.version with dead-letter topics (KIP-1191). Apache Kafka 4.3 does not start at it. */
export const DEAD_LETTERS_SINCE = 2

/** 1: streams groups (KIP-1071). */
export const STREAMS_VERSION = 'streams.version'

/** Levels of one feature, both inclusive. */
export interface FeatureRange {
  readonly min: number
  readonly max: number
}

/** The names of the levels of metadata.version, from {@link METADATA_VERSION_MIN} on. */
const METADATA_VERSION_NAMES = (
  '3.3-IV3 3.4-IV0 3.5-IV0 3.5-IV1 3.5-IV2 3.6-IV0 3.6-IV1 3.6-IV2 ' +
  '3.7-IV0 3.7-IV1 3.7-IV2 3.7-IV3 3.7-IV4 3.8-IV0 3.9-IV0 ' +
  '4.0-IV0 4.0-IV1 4.0-IV2 4.0-IV3 4.1-IV0 4.1-IV1 4.2-IV0 4.2-IV1 4.3-IV0 ' +
  '4.4-IV0 4.4-IV1 4.4-IV2'
).split(' ')

/** The name of a level of metadata.version, e.g. `4.3-IV0` for 30; undefined: there is none. */
export function metadataVersionName(level: number): string | undefined {
  return METADATA_VERSION_NAMES[level - METADATA_VERSION_MIN]
}

/** The level that a name or the number of a release means: `4.3-IV0` and `4.3` are 30. */
export function metadataVersionLevel(name: string): number | undefined {
  const isRelease = /^\d+\.\d+$/.test(name)
  const index = METADATA_VERSION_NAMES.findLastIndex((known) => {
    return known === name || (isRelease && known.startsWith(`${name}-`))
  })
  return index < 0 ? undefined : METADATA_VERSION_MIN + index
}

interface Feature {
  /** Highwater serves all that these levels promise to clients and to other nodes. */
  readonly implemented: FeatureRange
  /** A new cluster gets the last level whose `since` its metadata.version reaches. Default: 0. */
  readonly initial?: ReadonlyArray<{ readonly level: number; readonly since: number }>
}

/**
 * The features of Apache Kafka 4.4. Any other feature or level is unknown: it may change what
 * records mean or who may read them, so a node does not run with it. docs/operations/apache-kafka.md shows
 * this table to users.
 */
const features: ReadonlyMap<string, Feature> = new Map(
  Object.entries({
    [METADATA_VERSION]: {
      implemented: { min: METADATA_VERSION_MIN, max: METADATA_VERSION_LATEST },
    },
    [KRAFT_VERSION]: {
      implemented: { min: 0, max: 1 },
      initial: [{ level: 1, since: KRAFT_VERSION_1_SINCE }],
    },
    [TRANSACTION_VERSION]: { implemented: { min: 0, max: 2 }, initial: [{ level: 2, since: 24 }] },
    [GROUP_VERSION]: { implemented: { min: 0, max: 1 }, initial: [{ level: 1, since: 22 }] },
    // Opt-in here, while Apache Kafka enables it for new clusters from level 26. With it, only the
    // last leader may lead after a power cut of all nodes, although with flush.before.ack every
    // in-sync replica has all committed records.
    'eligible.leader.replicas.version': { implemented: { min: 0, max: 1 } },
    [SHARE_VERSION]: {
      implemented: { min: 0, max: DEAD_LETTERS_SINCE },
      initial: [
        { level: 1, since: 28 },
        { level: DEAD_LETTERS_SINCE, since: 31 },
      ],
    },
    [STREAMS_VERSION]: { implemented: { min: 0, max: 1 }, initial: [{ level: 1, since: 29 }] },
  }),
)

/** The levels that Highwater implements, by feature. */
export const supportedFeatures: ReadonlyMap<string, FeatureRange> = new Map(
  Array.from(features, ([name, { implemented }]) => [name, implemented]),
)

/**
 * The levels that a new cluster is formatted with, level 0 left out. kraft.version is among them
 * although it is not written as a feature record: the quorum keeps it in records of its own.
 */
export function defaultFeatureLevels(metadataVersion: number): Map<string, number> {
  const levels = new Map([[METADATA_VERSION, metadataVersion]])
  for (const [name, { initial }] of features) {
    const reached = initial?.findLast(({ since }) => metadataVersion >= since)
    if (reached !== undefined) levels.set(name, reached.level)
  }
  return levels
}
