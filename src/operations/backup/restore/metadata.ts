/** Builds the initial metadata of a restored cluster. Pure. */
import {
  configResourceTypes,
  directoryIds,
  metadataRecord,
  RESERVED_IDS_KEY,
  snapshotRecords,
} from '#kafka/metadata'
import type { MetadataImage, MetadataRecord, RecordValue } from '#kafka/metadata'
import type { Layout, PlacedTopic } from './layout.ts'

const { BROKER, TOPIC } = configResourceTypes
/** The settings that count replicas. Above the number of brokers, they refuse new topics or writes. */
const REPLICA_COUNT = /^min\.insync\.replicas$|\.replication\.factor$|\.min\.isr$/
const RESTORED_AT = 'backup.restored.at.ms'

/** These describe the old cluster: its archive, its own restore, and its moves of replicas. */
const DROPPED_SETTINGS = new Set([
  'backup.archive.begun',
  RESTORED_AT,
  'leader.replication.throttled.replicas',
  'follower.replication.throttled.replicas',
  'leader.replication.throttled.rate',
  'follower.replication.throttled.rate',
])

/**
 * Clients may have seen producer ids and leader epochs after the point: in the old cluster, or in
 * another restore of it. So these counters leap to where the clock says that no cluster has come.
 * The least leaps are for a clock that is behind. `mayBeRestored` knows a cluster by its producer ids,
 * and the job queue knows its records by their epochs (`RESTORE_EPOCH_MIN`).
 */
const PRODUCER_IDS_PER_MS = 1000
const PRODUCER_ID_LEAP_MIN = 1_000_000
const MS_PER_LEADER_EPOCH = 10_000
const LEADER_EPOCH_LEAP_MIN = 10_000

export interface Rewriting {
  readonly layout: Layout
  readonly suspendsRetention: boolean
  readonly nowMs: number
}

/** All but the feature levels, which formatting writes itself. */
export function* restoredRecords(
  image: MetadataImage,
  { layout, suspendsRetention, nowMs }: Rewriting,
): Generator<MetadataRecord> {
  for (const placed of layout.topics) yield* topicRecords(placed, nowMs)
  for (const record of snapshotRecords(image)) {
    switch (record.type) {
      case 'config':
        yield* configRecords(record.value, layout.brokers.length)
        break
      case 'clientQuota':
      case 'accessControlEntry':
      case 'userScramCredential':
      case 'delegationToken':
        yield record
        break
      default:
    }
  }
  yield clusterSetting(RESTORED_AT, String(Math.floor(nowMs)))
  if (suspendsRetention) yield clusterSetting('retention.suspended', 'true')
  const nextProducerId = Math.max(
    image.producerIds.next + PRODUCER_ID_LEAP_MIN,
    Math.floor(nowMs) * PRODUCER_IDS_PER_MS,
  )
  yield metadataRecord('producerIds', { brokerId: -1, nextProducerId })
}

function clusterSetting(name: string, value: string): MetadataRecord {
  return metadataRecord('config', { resourceType: BROKER, resourceName: '', name, value })
}

/**
 * All replicas are equal, so all are in sync, and the first broker to register leads. A coordinator's
 * epoch is its partition's leader epoch, so it too passes all that stand in markers.
 */
function* topicRecords({ topic, replicas }: PlacedTopic, nowMs: number): Generator<MetadataRecord> {
  yield metadataRecord('topic', { name: topic.name, topicId: topic.id })
  const epochOfClock = Math.floor(nowMs / MS_PER_LEADER_EPOCH)
  for (const { index, leaderEpoch } of topic.partitions) {
    const ids = replicas[index] ?? []
    yield metadataRecord('partition', {
      topicId: topic.id,
      partitionId: index,
      replicas: ids,
      isr: ids,
      removingReplicas: [],
      addingReplicas: [],
      leader: -1,
      leaderEpoch: Math.max(leaderEpoch + LEADER_EPOCH_LEAP_MIN, epochOfClock),
      partitionEpoch: 0,
      directories: ids.map(() => directoryIds.UNASSIGNED),
    })
  }
}

function* configRecords(
  config: RecordValue<'config'>,
  brokerCount: number,
): Generator<MetadataRecord> {
  const { resourceType, resourceName, name, value } = config
  const isOfOneBroker = resourceType === BROKER && resourceName !== ''
  // The registry reads the reservations of all brokers, whether they exist or not.
  if ((isOfOneBroker && name !== RESERVED_IDS_KEY) || DROPPED_SETTINGS.has(name)) return
  const isCount = REPLICA_COUNT.test(name) && (resourceType === TOPIC || resourceType === BROKER)
  const isTooHigh = isCount && Number(value) > brokerCount
  yield { type: 'config', value: isTooHigh ? { ...config, value: String(brokerCount) } : config }
}
