/**
 * BrokerHeartbeat (BrokerHeartbeatManager and ReplicationControlManager in Apache Kafka, KIP-631):
 * moves a broker between the states fenced, unfenced, in controlled shutdown and shut down.
 */
import { applyRecords, CORDONED_DIRS_SINCE, metadataRecord } from '#kafka/metadata'
import type { BrokerImage, MetadataImage, MetadataRecord } from '#kafka/metadata'
import { BrokerHeartbeatApi, errorCodes } from '#kafka/protocol'
import type { BrokerHeartbeatRequest, BrokerHeartbeatResponse } from '#kafka/protocol'
import type { ControllerContext, Decision, RequestOf, ResponseOf } from '../decision.ts'
import { beginShutdown, fence, unfence } from './fencing.ts'
import { isAlone, leadsAnything, partitionChanges } from './leaderships.ts'
import { brokerEpochError } from './register-broker.ts'
import type { SessionsView } from './sessions.ts'

type Heartbeat = RequestOf<typeof BrokerHeartbeatRequest>
type Response = ResponseOf<typeof BrokerHeartbeatResponse>

/** In Apache Kafka's BrokerControlState: FENCED, UNFENCED, CONTROLLED_SHUTDOWN, SHUTDOWN_NOW. */
export type BrokerState = 'fenced' | 'alive' | 'leaving' | 'gone'

export interface HeartbeatDecision extends Decision<Response> {
  /** The broker's new state; null if it is not registered with this epoch. */
  readonly state: BrokerState | null
}

/**
 * @param registeredOffset offset of the broker's newest registration record. The broker is caught
 *   up once it has applied that record.
 */
export function heartbeat(
  image: MetadataImage,
  request: Heartbeat,
  context: ControllerContext,
  sessions: SessionsView,
  registeredOffset: number,
): HeartbeatDecision {
  const { brokerId, brokerEpoch, currentMetadataOffset } = request
  const broker = image.cluster.broker(brokerId)
  const errorCode = brokerEpochError(image.cluster, brokerId, brokerEpoch)
  if (broker === undefined || errorCode !== errorCodes.NONE) {
    return { records: [], response: BrokerHeartbeatApi.refuse(request, errorCode), state: null }
  }
  const ofDirectories = [...directoryRecords(image, broker, request, context)]
  // The elections below must see the replicas that failed directories took offline.
  const seen = ofDirectories.length === 0 ? image : applyRecords(image, ofDirectories)
  const isCaughtUp = currentMetadataOffset >= registeredOffset
  const state = nextState(seen, broker, request, isCaughtUp, sessions)
  const response = {
    errorCode: errorCodes.NONE,
    isCaughtUp,
    isFenced: state === 'fenced' || state === 'gone',
    shouldShutDown: state === 'gone',
  }
  const records = [...ofDirectories, ...stateRecords(seen, broker, state, sessions, context)]
  return { records, response, state, divisible: true }
}

function nextState(
  image: MetadataImage,
  { id, fenced }: BrokerImage,
  { wantFence, wantShutDown }: Heartbeat,
  isCaughtUp: boolean,
  sessions: SessionsView,
): BrokerState {
  const shutdownOffset = sessions.shutdownOffset(id)
  // The only broker of a cluster keeps its leaderships.
  const hasMore = (): boolean => !isAlone(image, id) && leadsAnything(image, id)
  if (fenced) {
    if (wantShutDown) return 'gone'
    return !wantFence && isCaughtUp ? 'alive' : 'fenced'
  }
  if (shutdownOffset !== null) {
    const isKnownToOthers = shutdownOffset <= sessions.lowestActiveOffset(image.cluster)
    return isKnownToOthers && !hasMore() ? 'gone' : 'leaving'
  }
  if (wantFence) return wantShutDown ? 'gone' : 'fenced'
  if (!wantShutDown) return 'alive'
  return hasMore() ? 'leaving' : 'gone'
}

function stateRecords(
  image: MetadataImage,
  broker: BrokerImage,
  state: BrokerState,
  sessions: SessionsView,
  { broker: settings }: ControllerContext,
): Iterable<MetadataRecord> {
  if (state === 'leaving') {
    const isKnown = sessions.shutdownOffset(broker.id) !== null
    return isKnown ? [] : beginShutdown(image, settings, broker)
  }
  if (state === 'alive') return broker.fenced ? unfence(image, settings, broker) : []
  return broker.fenced ? [] : fence(image, settings, broker, state === 'gone')
}

/** Removes the replicas in failed directories from their ISRs, and records cordoned directories. */
function* directoryRecords(
  image: MetadataImage,
  { id, epoch, directories, cordonedDirectories }: BrokerImage,
  { offlineLogDirs, cordonedLogDirs }: Heartbeat,
  { broker: settings }: ControllerContext,
): Generator<MetadataRecord> {
  const offline = new Set(directories.filter((directory) => offlineLogDirs.includes(directory)))
  if (offline.size > 0) {
    yield* partitionChanges(image, settings, id, 'left', ({ replicas, directories: of }) => {
      const directory = of[replicas.indexOf(id)]
      return directory !== undefined && offline.has(directory)
    })
    const logDirs = directories.filter((directory) => !offline.has(directory))
    const change = { brokerId: id, brokerEpoch: epoch, logDirs }
    // The record cannot express an empty list. A broker without directories stops anyway.
    if (logDirs.length > 0) yield metadataRecord('brokerRegistrationChange', change)
  }
  const isNoted = cordonedLogDirs === null || sameSet(cordonedLogDirs, cordonedDirectories)
  if (!isNoted && image.features.metadataVersion >= CORDONED_DIRS_SINCE) {
    const change = { brokerId: id, brokerEpoch: epoch, cordonedLogDirs }
    yield metadataRecord('brokerRegistrationChange', change)
  }
}

function sameSet(a: readonly string[], b: readonly string[] | null): boolean {
  return b !== null && a.length === b.length && a.every((id) => b.includes(id))
}
