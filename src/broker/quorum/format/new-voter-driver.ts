/**
 * The requests behind `new-voter.ts`: how an unformatted voter probes its peers, and how it answers
 * their probes.
 */
import { ZERO_UUID } from '#foundation/base'
import { NetworkError, tlsOf } from '#foundation/io'
import type { Connection, TlsPeer, TlsServerOptions } from '#foundation/io'
import {
  ApiVersionsRequest,
  ApiVersionsResponse,
  decodeRequest,
  DescribeClusterRequest,
  DescribeClusterResponse,
  encodeResponse,
  errorCodes,
  FetchRequest,
  FetchResponse,
} from '#kafka/protocol'
import { FrameReader, NodeConnection, RpcError } from '#kafka/rpc'
import type { HostPort } from '../core/state.ts'
import type { Voter } from '../core/voters.ts'
import type { PeersDeps } from '../network/peers-driver.ts'
import { readFetchAnswer, writeFetch } from '../network/wire-requests.ts'
import type { PeerReport } from './new-voter.ts'

const CLIENT_ID = 'highwater-new-voter'
const TIMEOUT_MS = 2_000
const REQUEST_BYTES_MAX = 1024
/** The endpoint type of DescribeCluster that lists the registered controllers (KIP-919). */
const CONTROLLERS = 2

/** A fetch in epoch 0 by no replica. It changes nothing, and its answer has the peer's epoch. */
export const EPOCH_PROBE = {
  replica: { id: -1, directoryId: ZERO_UUID },
  epoch: 0,
  offset: 0,
  lastEpoch: 0,
  highWatermark: -1,
  maxWaitMs: 0,
}

interface Asker {
  readonly clusterId: string
  readonly nodeId: number
}

/** Uses only requests that Apache Kafka's controllers answer too. */
export async function askPeer(
  deps: PeersDeps,
  peer: Pick<Voter, 'id' | 'endpoints'>,
  asker: Asker,
): Promise<PeerReport> {
  const [endpoint] = peer.endpoints
  if (endpoint === undefined) return 'silent'
  const options = { ...deps, ...endpoint, clientId: CLIENT_ID, timeoutMs: TIMEOUT_MS }
  let connection: NodeConnection | null = null
  try {
    connection = await NodeConnection.connect(options)
    return await readReport(connection, peer.id, asker)
  } catch (error) {
    if (!(error instanceof RpcError || error instanceof NetworkError)) throw error
    // A peer that has agreed on versions is formatted, and may have a log.
    return connection === null ? 'silent' : 'unsure'
  } finally {
    connection?.close()
  }
}

async function readReport(
  connection: NodeConnection,
  peerId: number,
  { clusterId, nodeId }: Asker,
): Promise<PeerReport> {
  if (connection.apiVersions?.apiKeys.length === 0) return 'empty'
  const question = writeFetch(EPOCH_PROBE, clusterId, 1)
  const leaderInfo = readFetchAnswer(await connection.send(FetchRequest, FetchResponse, question))
  if (leaderInfo.errorCode === errorCodes.INCONSISTENT_CLUSTER_ID) return 'otherCluster'
  if (leaderInfo.epoch === 0) return 'empty'
  if ((connection.versionOf(DescribeClusterRequest) ?? 0) < 1) return 'unsure'
  const { brokers, controllerId } = await connection.send(
    DescribeClusterRequest,
    DescribeClusterResponse,
    { endpointType: CONTROLLERS, includeClusterAuthorizedOperations: false },
  )
  if (brokers.some(({ brokerId }) => brokerId === nodeId)) return 'wasMember'
  return controllerId === peerId ? 'neverMember' : 'unsure'
}

/**
 * Tells {@link askPeer} of other nodes that this one is not formatted: it answers ApiVersions with
 * no APIs. Everybody else is disconnected. A running voter would take that answer for an old node
 * without pre-votes, and begin elections.
 *
 * @returns a function that frees the port
 * @throws NetworkError
 */
export async function listenAsUnformatted(
  { network, clock }: PeersDeps,
  address: HostPort,
  tls: { readonly options: TlsServerOptions } | null = null,
): Promise<() => Promise<void>> {
  const open = new Set<Connection | TlsPeer>()
  /** Closes the connection at its deadline, unless the returned function is called before. */
  const track = (connection: Connection | TlsPeer): (() => void) => {
    const timer = clock.after(TIMEOUT_MS, () => {
      open.delete(connection)
      connection.destroy()
    })
    open.add(connection)
    return () => {
      timer.cancel()
      open.delete(connection)
    }
  }
  const serve = (connection: Connection): void => {
    const reader = new FrameReader(REQUEST_BYTES_MAX)
    connection.onClose(track(connection))
    connection.onData((chunk) => {
      if (reader.push(chunk, (frame) => answer(connection, frame)) !== null) connection.destroy()
    })
  }
  const listener = await (tls === null
    ? network.listen(address, serve)
    : tlsOf(network).listen(address, (peer) => {
        const onHello = (): void => peer.handshake(tls.options)
        peer.watch({ onHello, onSecure: serve, onFailure: track(peer), onViolation: () => {} })
      }))
  return () => {
    for (const connection of open) connection.destroy()
    return listener.close()
  }
}

function answer(connection: Connection, frame: Buffer): void {
  const request = decodeRequest(frame)
  if (!request.ok) return connection.destroy()
  const { apiKey, clientId, correlationId } = request.header
  if (apiKey !== ApiVersionsRequest.key || clientId !== CLIENT_ID) return connection.destroy()
  const noApis = { errorCode: errorCodes.NONE, apiKeys: [] }
  connection.write(encodeResponse(ApiVersionsResponse, request.version, correlationId, noApis))
  connection.end()
}
