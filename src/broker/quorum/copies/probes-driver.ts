/**
 * The requests with which the copy check (copy-check-driver.ts) queries other controllers. The
 * requests change nothing, and Apache Kafka answers them too.
 */
import { NetworkError } from '#foundation/io'
import {
  DescribeQuorumRequest,
  DescribeQuorumResponse,
  errorCodes,
  FetchRequest,
  FetchResponse,
  VoteRequest,
  VoteResponse,
} from '#kafka/protocol'
import { NodeConnection, RpcError } from '#kafka/rpc'
import type { HostPort } from '../core/state.ts'
import { EPOCH_PROBE } from '../format/new-voter-driver.ts'
import { PRE_VOTE_SINCE } from '../network/peers-driver.ts'
import type { PeersDeps } from '../network/peers-driver.ts'
import { chooseEndpoint } from '../network/peers.ts'
import {
  METADATA_TOPIC,
  readFetchAnswer,
  readVoteAnswer,
  writeFetch,
  writeVote,
} from '../network/wire-requests.ts'
import type { QuorumOptions } from '../quorum-options.ts'
import type { PeerView } from './rules.ts'

const TIMEOUT_MS = 2_000
/** The first pre-vote learns the peer's epoch, which an election may raise before the next. */
const PRE_VOTES_MAX = 4

/** Null if no controller of this cluster answers there. */
export function fetchView(
  deps: PeersDeps,
  { clusterId, listenerName }: QuorumOptions,
  address: HostPort,
): Promise<PeerView | null> {
  return askAt(deps, address, async (connection) => {
    const probe = writeFetch(EPOCH_PROBE, clusterId ?? null, 1)
    const { epoch, leaderId, leaderEndpoint } = readFetchAnswer(
      await connection.send(FetchRequest, FetchResponse, probe),
    )
    if (epoch < 0) return null
    const { topics, nodes } = await connection.send(DescribeQuorumRequest, DescribeQuorumResponse, {
      topics: [{ topicName: METADATA_TOPIC, partitions: [{ partitionIndex: 0 }] }],
    })
    const voters = new Map(
      nodes.map(({ nodeId, listeners }) => [
        nodeId,
        chooseEndpoint(listeners, listenerName ?? null),
      ]),
    )
    if (leaderId !== null) voters.set(leaderId, leaderEndpoint)
    const highWatermark = topics[0]?.partitions[0]?.highWatermark ?? -1
    return { address, epoch, leaderId, highWatermark, voters }
  })
}

/**
 * True if the controller there has this node's cluster id, node id and directory id. Any other
 * refuses a pre-vote that is addressed to them (KIP-853).
 */
export async function hasSameIds(
  deps: PeersDeps,
  { clusterId, nodeId, directoryId }: QuorumOptions,
  address: HostPort,
): Promise<boolean> {
  const self = { id: nodeId, directoryId }
  const vote = { candidate: self, voter: self, lastEpoch: 0, lastOffset: 0, preVote: true }
  const errorCode = await askAt(deps, address, async (connection) => {
    if ((connection.versionOf(VoteRequest) ?? 0) < PRE_VOTE_SINCE) return null
    for (let count = 0, epoch = 0; count < PRE_VOTES_MAX; count++) {
      const draft = writeVote({ ...vote, epoch }, clusterId ?? null)
      const { leaderInfo } = readVoteAnswer(await connection.send(VoteRequest, VoteResponse, draft))
      if (leaderInfo.errorCode !== errorCodes.FENCED_LEADER_EPOCH) return leaderInfo.errorCode
      epoch = leaderInfo.epoch
    }
    return null
  })
  return errorCode === errorCodes.NONE
}

async function askAt<T>(
  deps: PeersDeps,
  { host, port }: HostPort,
  ask: (connection: NodeConnection) => Promise<T>,
): Promise<T | null> {
  const options = { ...deps, host, port, clientId: 'highwater-copy-check', timeoutMs: TIMEOUT_MS }
  let connection: NodeConnection | null = null
  try {
    connection = await NodeConnection.connect(options)
    return await ask(connection)
  } catch (error) {
    if (error instanceof RpcError || error instanceof NetworkError) return null
    throw error
  } finally {
    connection?.close()
  }
}
