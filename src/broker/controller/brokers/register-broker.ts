/**
 * BrokerRegistration (ClusterControlManager in Apache Kafka). A process registers with each start,
 * under a new incarnation and fenced; it is unfenced when it has caught up with the metadata log.
 */
import { uuidToBytes } from '#foundation/base'
import type { Uuid } from '#foundation/base'
import {
  directoryIds,
  LOG_DIRECTORIES_SINCE,
  METADATA_VERSION,
  metadataRecord,
  snapshotRecords,
} from '#kafka/metadata'
import type {
  BrokerImage,
  BrokerSettings,
  ClusterImage,
  MetadataImage,
  MetadataRecord,
  PartitionImage,
} from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import type {
  BrokerRegistrationRequest,
  BrokerRegistrationResponse,
  UnregisterBrokerRequest,
  UnregisterBrokerResponse,
} from '#kafka/protocol'
import { errorFields, noError } from '../decision.ts'
import type { ControllerContext, Decision, RequestOf, ResponseOf } from '../decision.ts'
import { hasElr } from '../partitions/topic-rules.ts'
import { forgetReductions } from '../topics/reduced-replicas.ts'
import { isAlone, partitionChanges } from './leaderships.ts'

type Registration = RequestOf<typeof BrokerRegistrationRequest>
type RegistrationAnswer = ResponseOf<typeof BrokerRegistrationResponse>

/**
 * Registers a broker process. Its epoch is the offset of the record, so that it grows with every
 * incarnation; a repeated request of the same incarnation keeps epoch and fencing (KAFKA-16952).
 * If it no longer names a directory, the replicas there leave their ISRs. No heartbeat would do that
 * later, because those count only for registered directories.
 *
 * A new incarnation is removed from every ISR that has another member, as if the old one had been
 * fenced. After an unclean stop (its previous epoch is not the one that the log has) it may have
 * lost the end of its logs, so it is not eligible either (KIP-966).
 *
 * @param isInSession true if the incarnation with this epoch has a live session
 * @param isBeating true if it has sent a heartbeat a moment ago
 */
export function registerBroker(
  image: MetadataImage,
  request: Registration,
  { clusterId, nextOffset, broker, nodeId }: ControllerContext,
  isInSession: (brokerId: number, brokerEpoch: number) => boolean,
  isBeating: (known: BrokerImage) => boolean = () => false,
): Decision<RegistrationAnswer> {
  const known = image.cluster.broker(request.brokerId)
  const isSame = known?.incarnationId === request.incarnationId
  const isDuplicate =
    known !== undefined &&
    !isSame &&
    isServing(known, isInSession) &&
    !isRestart(known, request, nodeId, isBeating(known))
  const errorCode = registrationError(image, request, clusterId, isDuplicate)
  if (errorCode !== errorCodes.NONE) return { records: [], response: { errorCode } }
  const preceding =
    known === undefined
      ? forgetReductions(image)
      : [...endOfRegistration(image, broker, known, request)]
  const brokerEpoch = isSame ? known.epoch : nextOffset + preceding.length
  const registered = registrationRecord(request, brokerEpoch, isSame ? known : undefined)
  return {
    records: [...preceding, registered],
    response: { errorCode: errorCodes.NONE, brokerEpoch },
    divisible: true,
  }
}

/** True if the registered broker is alive and not shutting down. */
function isServing(
  { id, epoch, fenced, inControlledShutdown }: BrokerImage,
  isInSession: (brokerId: number, brokerEpoch: number) => boolean,
): boolean {
  return !fenced && !inControlledShutdown && isInSession(id, epoch)
}

/**
 * True if the old process has ended, so that a killed node can rejoin at once. Apache Kafka waits
 * for the session to expire. An equal directory id is not enough, because a copy of the disk has it
 * too. The old process must have stopped cleanly, or be silent and have left its place to the new
 * one: its address, or the node of this controller.
 */
export function isRestart(
  known: BrokerImage,
  request: Registration,
  controllerId: number,
  isBeating: boolean,
): boolean {
  if (!holdsDirectories(known, request)) return false
  if (request.previousBrokerEpoch === known.epoch) return true
  const hasItsAddress = known.endpoints.some(({ host, port }) =>
    request.listeners.some((it) => it.host === host && it.port === port),
  )
  return !isBeating && (hasItsAddress || known.endpoints.length === 0 || known.id === controllerId)
}

/**
 * Forgets where the brokers were before the cluster moved. If it is a copy, its original still runs
 * there, and neither a follower nor a client may be sent to it.
 */
export function* dropEndpoints(image: MetadataImage): Generator<MetadataRecord> {
  for (const { type, value } of snapshotRecords(image)) {
    if (type === 'registerBroker') yield metadataRecord(type, { ...value, endPoints: [] })
  }
}

/** True if the new process has a log dir of the old one, or a copy of it. */
export function holdsDirectories({ directories }: BrokerImage, { logDirs }: Registration): boolean {
  return directories.some((id) => logDirs.includes(id))
}

/** The changes of partitions that must precede the record that replaces a registration. */
function* endOfRegistration(
  image: MetadataImage,
  settings: BrokerSettings,
  { id, epoch, incarnationId: knownIncarnationId }: BrokerImage,
  { previousBrokerEpoch, logDirs, incarnationId }: Registration,
): Generator<MetadataRecord> {
  const isSame = incarnationId === knownIncarnationId
  const isClean = previousBrokerEpoch === epoch
  if (isSame || isAlone(image, id)) {
    const isLost = (partition: PartitionImage): boolean => missesDirectory(partition, id, logDirs)
    yield* partitionChanges(image, settings, id, 'left', isLost)
    if (!isSame && !isClean) yield* leaderEpochBumps(image, id, isLost)
    return
  }
  const kind = isClean || !hasElr(image) ? 'left' : 'stopped uncleanly'
  yield* partitionChanges(image, settings, id, kind)
}

/**
 * True if the replica's directory is offline once the broker has these log dirs. The broker must not
 * keep leading with a failed or empty log.
 */
function missesDirectory(
  { replicas, directories }: PartitionImage,
  brokerId: number,
  logDirs: readonly Uuid[],
): boolean {
  const directory = directories[replicas.indexOf(brokerId)]
  if (directory === directoryIds.MIGRATING || directory === directoryIds.UNASSIGNED) return false
  return directory !== undefined && !logDirs.includes(directory)
}

/**
 * After an unclean stop, the only broker keeps leading, but in a new leader epoch. Clients can then
 * tell new records from lost ones at the same offsets (KIP-101, KIP-320). Naming a leader in the
 * record raises the epoch.
 */
function* leaderEpochBumps(
  image: MetadataImage,
  brokerId: number,
  isLost: (partition: PartitionImage) => boolean,
): Generator<MetadataRecord> {
  for (const topic of image.topics) {
    for (const partition of topic.partitions) {
      const { index, leader } = partition
      if (leader !== brokerId || isLost(partition)) continue
      yield metadataRecord('partitionChange', { topicId: topic.id, partitionId: index, leader })
    }
  }
}

function registrationRecord(
  request: Registration,
  brokerEpoch: number,
  again: BrokerImage | undefined,
): MetadataRecord {
  return metadataRecord('registerBroker', {
    brokerId: request.brokerId,
    incarnationId: request.incarnationId,
    brokerEpoch,
    endPoints: request.listeners,
    features: request.features,
    rack: request.rack,
    fenced: again?.fenced ?? true,
    inControlledShutdown: again?.inControlledShutdown ?? false,
    logDirs: request.logDirs,
    cordonedLogDirs: again?.cordonedDirectories ?? null,
  })
}

function registrationError(
  image: MetadataImage,
  request: Registration,
  clusterId: string,
  isDuplicate: boolean,
): number {
  if (request.clusterId !== clusterId) return errorCodes.INCONSISTENT_CLUSTER_ID
  if (isDuplicate) return errorCodes.DUPLICATE_BROKER_REGISTRATION
  if (request.isMigratingZkBroker) return errorCodes.BROKER_ID_NOT_REGISTERED
  const needsDirectories = image.features.metadataVersion >= LOG_DIRECTORIES_SINCE
  if (needsDirectories && !areDirectoriesValid(image.cluster, request)) {
    return errorCodes.INVALID_REGISTRATION
  }
  return featuresError(image, request)
}

/**
 * Requires at least one directory. No id may be repeated, reserved or used by another broker, as
 * that of a copied disk would be (KAFKA-16234).
 */
function areDirectoriesValid(cluster: ClusterImage, { brokerId, logDirs }: Registration): boolean {
  if (logDirs.length === 0 || new Set(logDirs).size !== logDirs.length) return false
  if (logDirs.some(isReserved)) return false
  for (const broker of cluster.brokers.values()) {
    if (broker.id !== brokerId && broker.directories.some((id) => logDirs.includes(id)))
      return false
  }
  return true
}

/** Kafka reserves the first 100 directory ids for special meanings. */
function isReserved(directoryId: Uuid): boolean {
  const bytes = uuidToBytes(directoryId)
  return bytes.readUInt32BE(12) < 100 && bytes.subarray(0, 12).every((byte) => byte === 0)
}

/** Every finalized level lies in the broker's range, and metadata.version is named. */
function featuresError(image: MetadataImage, { features }: Registration): number {
  const ranges = new Map(features.map((feature) => [feature.name, feature]))
  if (!ranges.has(METADATA_VERSION)) return errorCodes.INVALID_REGISTRATION
  for (const [name, level] of image.features.levels) {
    const range = ranges.get(name)
    const { minSupportedVersion: min = 0, maxSupportedVersion: max = 0 } = range ?? {}
    if (level < min || level > max) return errorCodes.UNSUPPORTED_VERSION
  }
  return errorCodes.NONE
}

// UnregisterBroker (KIP-631): a broker that will not come back is forgotten.

type Response = ResponseOf<typeof UnregisterBrokerResponse>

/**
 * A broker that still runs is unregistered all the same, as in Apache Kafka: its next heartbeat
 * makes it register anew.
 */
export function unregisterBroker(
  image: MetadataImage,
  { brokerId }: RequestOf<typeof UnregisterBrokerRequest>,
  { broker: settings }: ControllerContext,
): Decision<Response> {
  const broker = image.cluster.broker(brokerId)
  if (broker === undefined) {
    const message = `Broker ID ${brokerId} is not currently registered`
    const code = errorCodes.BROKER_ID_NOT_REGISTERED
    return { records: [], response: errorFields({ code, message }) }
  }
  const records = [
    // This also removes it from the eligible leader replicas, so no partition waits for it.
    ...partitionChanges(image, settings, brokerId, 'stopped uncleanly'),
    metadataRecord('unregisterBroker', { brokerId, brokerEpoch: broker.epoch }),
  ]
  return { records, response: errorFields(noError), divisible: true }
}

/** NONE when this is the epoch of the registered incarnation, else STALE_BROKER_EPOCH. */
export function brokerEpochError(
  cluster: ClusterImage,
  brokerId: number,
  brokerEpoch: number,
): number {
  return cluster.broker(brokerId)?.epoch === brokerEpoch
    ? errorCodes.NONE
    : errorCodes.STALE_BROKER_EPOCH
}
