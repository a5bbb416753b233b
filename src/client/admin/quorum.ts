/**
 * Describes the controller quorum: its leader and the progress of each voter and observer (KIP-595,
 * KIP-836, KIP-853).
 */
import { ZERO_UUID } from '#foundation/base'
import type { Decoded } from '#kafka/codec'
import {
  DescribeClusterRequest,
  DescribeClusterResponse,
  DescribeQuorumRequest,
  DescribeQuorumResponse,
  errorCodes,
  MetadataRequest,
} from '#kafka/protocol'
import type { NodeConnection } from '#kafka/rpc'
import type { Address } from '../address.ts'
import { retry } from '../backoff.ts'
import type { ClusterClient } from '../cluster-client.ts'
import { checkError, KafkaError, isRetriable } from '../errors.ts'

const METADATA_TOPIC = '__cluster_metadata'

/** Where a controller listens. */
export interface QuorumEndpoint extends Address {
  /** The listener name. */
  readonly name: string
}

export interface QuorumReplica {
  readonly id: number
  /** Null if the quorum predates KIP-853. */
  readonly directoryId: string | null
  readonly logEnd: number
  /** How many records the replica is behind the leader's log end. */
  readonly lag: number
  /**
   * Time since the replica was last caught up, by the leader's clock. Null if unknown, or if it has
   * not caught up with this leader.
   */
  readonly lagMs: number | null
  /** Time since the replica's last fetch, by the leader's clock. Null if unknown. */
  readonly silentMs: number | null
  /** Both timestamps are as Kafka reports them: milliseconds since 1970, or -1 if unknown. */
  readonly lastFetchTimestamp: number
  readonly lastCaughtUpTimestamp: number
  readonly endpoints: readonly QuorumEndpoint[]
}

export interface QuorumState {
  readonly leaderId: number
  readonly leaderEpoch: number
  readonly highWatermark: number
  /** Whether the leader reports fetch times (from version 1 on). */
  readonly hasTimes: boolean
  readonly voters: readonly QuorumReplica[]
  readonly observers: readonly QuorumReplica[]
}

type QuorumResponse = Decoded<typeof DescribeQuorumResponse>
type PartitionAnswer = QuorumResponse['topics'][number]['partitions'][number]

/** Throws KafkaError; RpcError where the cluster has no such quorum. */
export async function describeQuorum(client: ClusterClient): Promise<QuorumState> {
  return askQuorum(client, describeOnce)
}

async function describeOnce(node: NodeConnection): Promise<QuorumState> {
  const answer = await node.send(DescribeQuorumRequest, DescribeQuorumResponse, {
    topics: [{ topicName: METADATA_TOPIC, partitions: [{ partitionIndex: 0 }] }],
  })
  const action = 'describe the quorum'
  checkError(answer.errorCode, action, answer.errorMessage)
  const partition = answer.topics[0]?.partitions[0]
  const errorCode = partition?.errorCode ?? errorCodes.UNKNOWN_TOPIC_OR_PARTITION
  if (partition === undefined || errorCode !== 0)
    throw new KafkaError(errorCode, action, partition?.errorMessage)
  return stateOf(partition, answer)
}

export function stateOf(
  partition: PartitionAnswer,
  { nodes }: Pick<QuorumResponse, 'nodes'>,
): QuorumState {
  const { leaderId, leaderEpoch, highWatermark, currentVoters, observers } = partition
  const all = [...currentVoters, ...observers]
  const leader = all.find(({ replicaId }) => replicaId === leaderId)
  const leaderEnd = leader?.logEndOffset ?? highWatermark
  // The leader's own entry holds its current time. Use that, because this machine's clock may
  // differ.
  const nowMs = leader?.lastFetchTimestamp ?? -1
  const ago = (timestamp: number): number | null =>
    timestamp < 0 || nowMs < 0 ? null : Math.max(nowMs - timestamp, 0)
  const asReplica = (replica: PartitionAnswer['currentVoters'][number]): QuorumReplica => ({
    id: replica.replicaId,
    directoryId: replica.replicaDirectoryId === ZERO_UUID ? null : replica.replicaDirectoryId,
    logEnd: replica.logEndOffset,
    lag: Math.max(leaderEnd - replica.logEndOffset, 0),
    lagMs: ago(replica.lastCaughtUpTimestamp),
    silentMs: ago(replica.lastFetchTimestamp),
    lastFetchTimestamp: replica.lastFetchTimestamp,
    lastCaughtUpTimestamp: replica.lastCaughtUpTimestamp,
    endpoints: nodes.find(({ nodeId }) => nodeId === replica.replicaId)?.listeners ?? [],
  })
  return {
    leaderId,
    leaderEpoch,
    highWatermark,
    hasTimes: nowMs >= 0,
    voters: currentVoters.map(asReplica),
    observers: observers.map(asReplica),
  }
}

/** These errors mean that the request did not reach the leader, so it is safe to retry. */
const NOT_THE_LEADER: readonly number[] = [
  errorCodes.NOT_LEADER_OR_FOLLOWER,
  errorCodes.NOT_CONTROLLER,
  errorCodes.BROKER_NOT_AVAILABLE,
]

/**
 * Sends a request to the quorum's leader: through a broker, or directly if the bootstrap servers
 * are controllers. Retries while there is no leader.
 */
export async function askQuorum<T>(
  client: ClusterClient,
  ask: (node: NodeConnection) => Promise<T>,
): Promise<T> {
  return retry(client, async () => ask(await leaderOrBroker(client)), {
    shouldRetry: (error) => error instanceof KafkaError && NOT_THE_LEADER.includes(error.errorCode),
  })
}

const CONTROLLERS = 2

async function leaderOrBroker(client: ClusterClient): Promise<NodeConnection> {
  const node = await client.any()
  if (node.versionOf(MetadataRequest) !== null) return node
  const answer = await describeControllers(node)
  checkError(answer.errorCode, 'find the active controller', answer.errorMessage)
  const leader = answer.brokers.find(({ brokerId }) => brokerId === answer.controllerId)
  // The leader is not listed until it has registered. Try this node, which refuses if it is not the
  // leader.
  return leader === undefined ? node : client.at(leader)
}

/** The broker with this id, or the controller if the bootstrap servers are controllers. */
export async function brokerOrController(
  client: ClusterClient,
  id: number,
): Promise<NodeConnection> {
  const node = await client.any()
  if (node.versionOf(MetadataRequest) !== null) return client.node(id)
  const { brokers } = await describeControllers(node)
  const listed = brokers.find(({ brokerId }) => brokerId === id)
  // The list lacks a controller that has not registered, and is empty for a user without ALTER on
  // the cluster. Try this node, which refuses if it is another.
  return listed === undefined ? node : client.at(listed)
}

function describeControllers(node: NodeConnection) {
  return node.send(DescribeClusterRequest, DescribeClusterResponse, {
    includeClusterAuthorizedOperations: false,
    endpointType: CONTROLLERS,
  })
}

/**
 * Like {@link describeQuorum}, but returns null if the quorum is unreachable, and undefined if the
 * cluster does not support DescribeQuorum.
 */
export async function tryQuorum(client: ClusterClient): Promise<QuorumState | null | undefined> {
  const node = await client.any()
  if (node.versionOf(DescribeQuorumRequest) === null) return undefined
  try {
    return await describeQuorum(client)
  } catch (error) {
    if (isRetriable(error)) return null
    throw error
  }
}
