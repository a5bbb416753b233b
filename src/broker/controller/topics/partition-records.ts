/**
 * Helpers for CreateTopics and CreatePartitions: validate explicit replica assignments or place the
 * replicas, limit the number of new partitions, and build the records that create them.
 */
import type { Uuid } from '#foundation/base'
import {
  COORDINATOR_TOPICS,
  partitionRecord,
  expectedBrokerCount,
  withReplicaDefaults,
} from '#kafka/metadata'
import type {
  BrokerImage,
  BrokerSettings,
  ClusterImage,
  MetadataRecord,
  TopicsImage,
} from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import { isCordoned } from '../brokers/cordon.ts'
import type { ApiError } from '../decision.ts'
import { defaultDirectory } from '../partitions/topic-rules.ts'
import { placeReplicas } from './placement.ts'
import type { UsableBroker } from './placement.ts'

/** One list of broker ids per partition, preferred leader first; or the refusal. */
export type Assignments =
  | { readonly ok: true; readonly assignments: readonly (readonly number[])[] }
  | { readonly ok: false; readonly error: ApiError }

function refuse(code: number, message: string): Assignments {
  return { ok: false, error: { code, message } }
}

/**
 * The settings with the defaults that follow the registered brokers. Cordoned ones do not count.
 * Those that are expected do, so that a topic is refused until they have registered.
 */
export function settingsForNewTopics(
  { brokers }: ClusterImage,
  settings: BrokerSettings,
  voterCount = 1,
): BrokerSettings {
  const missing = Math.max(0, expectedBrokerCount(settings, voterCount) - brokers.size)
  const usable = [...brokers.values()].filter((it) => !isCordoned(it)).length
  return withReplicaDefaults(settings, usable + missing)
}

/**
 * Places replicas automatically, or refuses with INVALID_REPLICATION_FACTOR.
 *
 * @param followsBrokers the factor has counted the brokers that shut down, so they take replicas as
 *   fenced ones do
 */
export function placeAssignments(
  cluster: ClusterImage,
  partitionCount: number,
  replicationFactor: number,
  random: () => number,
  followsBrokers = false,
): Assignments {
  const brokers: UsableBroker[] = [...cluster.brokers.values()]
    .filter((it) => (followsBrokers ? !isCordoned(it) : takesReplicas(it)))
    .map(({ id, rack }) => ({ id, rack, fenced: !cluster.isActive(id) }))
  const placement = placeReplicas(brokers, partitionCount, replicationFactor, random)
  if (placement.ok) return placement
  const why = withCordons(cluster, placement.message)
  return refuse(
    errorCodes.INVALID_REPLICATION_FACTOR,
    `Unable to replicate the partition ${replicationFactor} time(s): ${why}`,
  )
}

/** The placer sees no cordoned broker, so its reason alone would mislead. */
function withCordons({ brokers }: ClusterImage, reason: string): string {
  const ids = [...brokers.values()].filter(isCordoned).map(({ id }) => id)
  if (ids.length === 0) return reason
  if (ids.length === brokers.size) return 'All brokers are cordoned.'
  return `${reason} That does not count the cordoned broker(s) ${ids.sort((a, b) => a - b).join(', ')}.`
}

/**
 * False during a controlled shutdown or if all directories are cordoned. A fenced broker takes
 * replicas, because it may return.
 */
function takesReplicas(broker: BrokerImage): boolean {
  return (broker.fenced || !broker.inControlledShutdown) && !isCordoned(broker)
}

/**
 * Checks an assignment that the client chose: known brokers, none twice or cordoned, one length for all, an
 * active broker in each.
 *
 * @param firstIndex number of the first partition, for the message
 * @param replicationFactor the topic's current factor; defaults to the length of the first list
 */
export function checkAssignments(
  cluster: ClusterImage,
  assignments: readonly (readonly number[])[],
  firstIndex: number,
  replicationFactor = assignments[0]?.length ?? 0,
): Assignments {
  for (const [i, brokerIds] of assignments.entries()) {
    const problem = assignmentProblem(cluster, brokerIds, replicationFactor)
    if (problem !== null) {
      return refuse(
        errorCodes.INVALID_REPLICA_ASSIGNMENT,
        `The manual assignment of partition ${firstIndex + i} ${problem}.`,
      )
    }
  }
  return { ok: true, assignments }
}

/**
 * What is wrong with a list of replicas, or null. Its brokers must be registered, but may be down.
 *
 * @param present the partition's replicas so far. Only those may be on a cordoned broker.
 */
export function replicasProblem(
  cluster: ClusterImage,
  brokerIds: readonly number[],
  present: readonly number[] = [],
): string | null {
  if (brokerIds.length === 0) return 'has an empty replica list'
  for (const id of brokerIds) {
    const broker = cluster.broker(id)
    if (broker === undefined) return `names broker ${id}, which is not registered`
    if (isCordoned(broker) && !present.includes(id)) {
      return `names broker ${id}, whose log directories are all cordoned`
    }
  }
  const twice = brokerIds.find((id, i) => brokerIds.indexOf(id) !== i)
  return twice === undefined ? null : `names broker ${twice} more than once`
}

function assignmentProblem(
  cluster: ClusterImage,
  brokerIds: readonly number[],
  replicationFactor: number,
): string | null {
  const problem = replicasProblem(cluster, brokerIds)
  if (problem !== null) return problem
  if (brokerIds.length !== replicationFactor) {
    return `has ${brokerIds.length} replica(s), but other partitions have ${replicationFactor}`
  }
  if (!brokerIds.some((id) => cluster.isActive(id))) {
    return 'names only brokers that are fenced or in controlled shutdown'
  }
  return null
}

/** The record of a new partition: every active replica is in sync, the first of them leads. */
export function newPartition(
  cluster: ClusterImage,
  topicId: Uuid,
  partitionId: number,
  replicas: readonly number[],
  leaderEpoch = 0,
): MetadataRecord {
  const isr = replicas.filter((id) => cluster.isActive(id))
  return partitionRecord(topicId, {
    index: partitionId,
    replicas,
    directories: replicas.map((id) => defaultDirectory(cluster, id)),
    isr,
    addingReplicas: [],
    removingReplicas: [],
    elr: [],
    lastKnownElr: [],
    leader: isr[0] ?? -1,
    leaderRecovering: false,
    leaderEpoch,
    partitionEpoch: 0,
  })
}

/**
 * Keeps the records of one request in one batch
 * (ReplicationControlManager.MAX_PARTITIONS_PER_BATCH).
 */
const PARTITIONS_PER_REQUEST_MAX = 10_000

/**
 * How many partitions one CreateTopics or CreatePartitions request may still add. The coordinators'
 * topics do not count towards `max.cluster.partitions`, so that groups and transactions can begin
 * in a full cluster.
 */
export class PartitionAllowance {
  readonly #clusterMax: number
  #inCluster: number
  #inRequest = 0

  constructor(topics: TopicsImage, broker: BrokerSettings) {
    this.#clusterMax = broker.get('max.cluster.partitions')
    this.#inCluster = topics.partitionCount
    for (const name of COORDINATOR_TOPICS) {
      this.#inCluster -= topics.byName(name)?.partitions.length ?? 0
    }
  }

  /** Why `topic` may not get `count` more partitions; null if it may. */
  refusalOf(topic: string, count: number): ApiError | null {
    const code = errorCodes.POLICY_VIOLATION
    if (!COORDINATOR_TOPICS.includes(topic) && this.#inCluster + count > this.#clusterMax) {
      const message = `Cannot create ${count} partition(s): the cluster has ${this.#inCluster}, and max.cluster.partitions allows ${this.#clusterMax}. Delete topics, or raise that setting for all brokers`
      return { code, message }
    }
    if (this.#inRequest + count <= PARTITIONS_PER_REQUEST_MAX) return null
    const message = `Cannot create more than ${PARTITIONS_PER_REQUEST_MAX} partitions in one request`
    return { code, message }
  }

  take(topic: string, count: number): void {
    this.#inRequest += count
    if (!COORDINATOR_TOPICS.includes(topic)) this.#inCluster += count
  }
}
