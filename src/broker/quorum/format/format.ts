/**
 * Encodes the bootstrap files that formatting a log dir writes: the first voters and the feature
 * levels (kafka-storage; Formatter in Apache Kafka). Also has the type of a log dir's identity, and
 * generates and recognizes the ids of restored clusters.
 */
import { randomUuid, uuidToBytes } from '#foundation/base'
import type { Uuid } from '#foundation/base'
import type { Entropy } from '#foundation/io'
import {
  defaultFeatureLevels,
  encodeRecord,
  KRAFT_VERSION,
  METADATA_VERSION,
  METADATA_VERSION_DEFAULT,
  metadataRecord,
} from '#kafka/metadata'
import type { MetadataRecord } from '#kafka/metadata'
import type { MetaProperties } from '#storage/log'
import { KRAFT_VERSION_MAX, KRAFT_VERSION_MIN } from '../core/voters.ts'
import type { VoterEndpoint, VoterSet } from '../core/voters.ts'
import { BOOTSTRAP_SNAPSHOT, encodeSnapshot } from '../snapshots/snapshot-file.ts'
import { noControlState } from '../storage/metadata-batch.ts'

export const META_PROPERTIES = 'meta.properties'

/** What `meta.properties` says of a log dir. */
export type DirectoryIdentity = MetaProperties

/** Level by feature name. */
export type FeatureLevels = ReadonlyMap<string, number>

/** Feature levels of a new cluster. kraft.version is left out: it is stored in a control record. */
export const NEW_CLUSTER_LEVELS: FeatureLevels = new Map(
  [...defaultFeatureLevels(METADATA_VERSION_DEFAULT)].filter(([name]) => name !== KRAFT_VERSION),
)

/**
 * The records that an empty metadata log begins with: metadata.version first, because it says how
 * to read the rest.
 */
export function featureRecords(levels: FeatureLevels): MetadataRecord[] {
  return [...levels]
    .filter(([, level]) => level > 0)
    .sort(([a], [b]) => rank(a).localeCompare(rank(b), 'en'))
    .map(([name, featureLevel]) => metadataRecord('featureLevel', { name, featureLevel }))
}

function rank(name: string): string {
  return name === METADATA_VERSION ? '' : name
}

/** Content of `bootstrap.checkpoint`: the records for the first leader to write. */
export function encodeBootstrapFile(
  levels: FeatureLevels,
  others: readonly MetadataRecord[],
  nowMs: number,
): Generator<Buffer> {
  const metadataVersion = levels.get(METADATA_VERSION) ?? METADATA_VERSION_DEFAULT
  const values = [...featureRecords(levels), ...others].map((record) =>
    encodeRecord(record, metadataVersion),
  )
  return encodeSnapshot({
    epoch: 0,
    lastContainedLogTimestampMs: 0,
    nowMs,
    controlState: noControlState,
    values,
  })
}

/** Content of the snapshot 0-0: the first voters. */
export function encodeBootstrapSnapshot(voters: VoterSet, nowMs: number): Generator<Buffer> {
  return encodeSnapshot({
    epoch: BOOTSTRAP_SNAPSHOT.epoch,
    lastContainedLogTimestampMs: nowMs,
    nowMs,
    controlState: { kraftVersion: KRAFT_VERSION_MAX, voters },
    values: [],
  })
}

/** The voter set of `--standalone`: this node alone. */
export function soleVoter(nodeId: number, directoryId: Uuid, endpoint: VoterEndpoint): VoterSet {
  const range = { kraftVersionMin: KRAFT_VERSION_MIN, kraftVersionMax: KRAFT_VERSION_MAX }
  return [{ id: nodeId, directoryId, endpoints: [endpoint], ...range }]
}

// The cluster ids that `highwater backup restore --prepare` makes, such as `restored-5f0c2a9Yw3kLQ`.
// They are UUIDs in Kafka's text form. Their beginning tells a node that its `CLUSTER_ID` stands
// for restored data, which neither empty directories nor those of another cluster can replace.

export function isRestoredClusterId(id: string): boolean {
  return /^restored-[\da-f]{7}[\w-]{5}[AQgw]$/.test(id)
}

/** Its last four bytes are zero, for the restore's checksum. */
export function newRestoredClusterId(entropy: Entropy): Uuid {
  return `restored-${entropy.randomBytes(4).toString('hex').slice(1)}AAAAAA`
}

/** The same for a restore without `--prepare`, such as `restore-5f0c2a9eYw3kLQ`. */
export function newUnpreparedClusterId(entropy: Entropy): Uuid {
  const random = uuidToBytes(randomUuid((size) => entropy.randomBytes(size)))
  return `restore-${random.toString('hex', 0, 4)}AAAAAA`
}

/** True for the ids of both kinds of restore. Before 0.8.0, those without `--prepare` were random. */
export function isIdOfRestore(id: string): boolean {
  return isRestoredClusterId(id) || /^restore-[\da-f]{8}[\w-]{5}[AQgw]$/.test(id)
}
