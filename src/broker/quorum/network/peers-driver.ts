/**
 * Sends requests to other replicas over persistent connections, and reports the results as events.
 */
import { unreachable } from '#foundation/base'
import { NetworkError } from '#foundation/io'
import type { Clock, Network } from '#foundation/io'
import {
  AddRaftVoterRequest,
  AddRaftVoterResponse,
  ApiVersionsRequest,
  ApiVersionsResponse,
  BeginQuorumEpochRequest,
  BeginQuorumEpochResponse,
  EndQuorumEpochRequest,
  EndQuorumEpochResponse,
  FetchRequest,
  FetchResponse,
  RemoveRaftVoterRequest,
  RemoveRaftVoterResponse,
  UpdateRaftVoterRequest,
  UpdateRaftVoterResponse,
  VoteRequest,
  VoteResponse,
} from '#kafka/protocol'
import { CLIENT_SOFTWARE, ConnectionCache, NodeConnection, RpcError } from '#kafka/rpc'
import type { ClientSecurity, ConnectionTraffic } from '#kafka/rpc'
import type {
  Address,
  FailureReason,
  FetchAnswer,
  FetchCore,
  HostPort,
  Outgoing,
  QuorumEvent,
} from '../core/state.ts'
import {
  noLeaderInfo,
  readEpochAnswer,
  readFetchAnswer,
  readUpdateVoterAnswer,
  readVoteAnswer,
  writeAddVoter,
  writeBeginEpoch,
  writeEndEpoch,
  writeFetch,
  writeRemoveVoter,
  writeUpdateVoter,
  writeVote,
} from './wire-requests.ts'

export interface PeersDeps {
  readonly clock: Pick<Clock, 'after' | 'monotonicMs'>
  readonly network: Network
  /** How to connect to controllers. */
  readonly security?: ClientSecurity
}

export interface PeersOptions {
  readonly nodeId: number
  /** Null leaves the cluster id out of requests. */
  readonly clusterId: string | null
  readonly requestTimeoutMs: number
  /** Size limit of one fetch response. */
  readonly fetchBytesMax: number
}

/** Responses on a connection come in order, so separate ones keep a fetch from delaying a vote. */
type Lane = 'fetch' | 'bypass' | 'snapshot' | 'other'

/** The first version that knows pre-votes. */
export const PRE_VOTE_SINCE = 2

export class Peers {
  /** The totals of all connections. */
  readonly traffic: ConnectionTraffic = { requests: 0, responses: 0, bytesOut: 0, bytesIn: 0 }
  readonly #deps: PeersDeps
  readonly #options: PeersOptions
  readonly #report: (event: QuorumEvent) => void
  readonly #connections = new ConnectionCache()
  #isClosed = false

  constructor(deps: PeersDeps, options: PeersOptions, report: (event: QuorumEvent) => void) {
    this.#deps = deps
    this.#options = options
    this.#report = report
  }

  /** Sends the request, and later reports its response or failure. */
  send(to: Address, request: Outgoing): void {
    this.#ask(to, request).then(
      (event) => this.#reportUnlessClosed(event),
      (error: unknown) => {
        this.#reportUnlessClosed({ kind: 'requestFailed', to, request, reason: reasonOf(error) })
      },
    )
  }

  /** Returns the lane's connection, opening it if needed. Rejects with RpcError or NetworkError. */
  connect({ host, port }: HostPort, lane: Lane): Promise<NodeConnection> {
    if (this.#isClosed) {
      const message = `Cannot connect to ${host}:${port}: the quorum has stopped`
      return Promise.reject(new RpcError('CLOSED', message))
    }
    const { clock, network, security } = this.#deps
    const { nodeId, requestTimeoutMs: timeoutMs } = this.#options
    const clientId = `raft-client-${nodeId}`
    const { traffic } = this
    return this.#connections.get(`${host}:${port} ${lane}`, () =>
      NodeConnection.connect({
        network,
        clock,
        security,
        host,
        port,
        clientId,
        timeoutMs,
        traffic,
      }),
    )
  }

  /** Rejects as {@link connect}. */
  async fetch(to: HostPort, lane: Lane, request: FetchCore): Promise<FetchAnswer> {
    const { clusterId, fetchBytesMax, requestTimeoutMs } = this.#options
    const connection = await this.connect(to, lane)
    const draft = writeFetch(request, clusterId, fetchBytesMax)
    const timeoutMs = requestTimeoutMs + request.maxWaitMs
    return readFetchAnswer(await connection.send(FetchRequest, FetchResponse, draft, { timeoutMs }))
  }

  /** Opens the connection for a later fetch. If that fails, the fetch tries again. */
  prepareFetch(to: HostPort): void {
    this.connect(to, 'fetch').catch(reasonOf)
  }

  /**
   * Which levels of kraft.version the node supports; 0 and 0 when it says nothing. Rejects as
   * {@link connect}.
   */
  async kraftVersionsOf(to: HostPort): Promise<{ readonly min: number; readonly max: number }> {
    const connection = await this.connect(to, 'other')
    // Versions before 4 omit features whose minimum level is 0 (KAFKA-17011).
    const { supportedFeatures } = await connection.send(
      ApiVersionsRequest,
      ApiVersionsResponse,
      CLIENT_SOFTWARE,
      { versionMax: 4 },
    )
    const feature = supportedFeatures.find(({ name }) => name === 'kraft.version')
    return { min: feature?.minVersion ?? 0, max: feature?.maxVersion ?? 0 }
  }

  close(): void {
    this.#isClosed = true
    void this.#connections.dropAll()
  }

  #reportUnlessClosed(event: QuorumEvent): void {
    if (!this.#isClosed) this.#report(event)
  }

  async #ask(to: Address, request: Outgoing): Promise<QuorumEvent> {
    const { clusterId } = this.#options
    if (request.kind === 'fetch')
      return {
        kind: 'fetchAnswered',
        id: request.id,
        answer: await this.fetch(to, 'fetch', request),
      }
    const connection = await this.connect(to, 'other')
    const from = to.id ?? -1
    switch (request.kind) {
      case 'vote':
        return this.#askVote(connection, from, request)
      case 'beginEpoch': {
        const draft = writeBeginEpoch(request, clusterId)
        const answer = await connection.send(
          BeginQuorumEpochRequest,
          BeginQuorumEpochResponse,
          draft,
        )
        return { kind: 'beginEpochAnswered', from, leaderInfo: readEpochAnswer(answer) }
      }
      case 'endEpoch': {
        const draft = writeEndEpoch(request, clusterId)
        const answer = await connection.send(EndQuorumEpochRequest, EndQuorumEpochResponse, draft)
        return { kind: 'endEpochAnswered', from, leaderInfo: readEpochAnswer(answer) }
      }
      case 'updateVoter': {
        const draft = writeUpdateVoter(request, clusterId)
        const answer = await connection.send(UpdateRaftVoterRequest, UpdateRaftVoterResponse, draft)
        return { kind: 'membershipAnswered', leaderInfo: readUpdateVoterAnswer(answer) }
      }
      case 'addVoter': {
        const draft = writeAddVoter(request.voter, clusterId, this.#options.requestTimeoutMs)
        const answer = await connection.send(AddRaftVoterRequest, AddRaftVoterResponse, draft)
        return { kind: 'membershipAnswered', leaderInfo: noLeaderInfo(answer.errorCode) }
      }
      case 'removeVoter': {
        const draft = writeRemoveVoter(request.voter, clusterId)
        const answer = await connection.send(RemoveRaftVoterRequest, RemoveRaftVoterResponse, draft)
        return { kind: 'membershipAnswered', leaderInfo: noLeaderInfo(answer.errorCode) }
      }
      default:
        return unreachable(request)
    }
  }

  async #askVote(
    connection: NodeConnection,
    from: number,
    request: Extract<Outgoing, { kind: 'vote' }>,
  ): Promise<QuorumEvent> {
    const { preVote } = request
    if (preVote && (connection.versionOf(VoteRequest) ?? 0) < PRE_VOTE_SINCE) {
      const message = `Cannot ask ${connection.host}:${connection.port} for a pre-vote: it does not know them`
      throw new RpcError('UNSUPPORTED_VERSION', message)
    }
    const draft = writeVote(request, this.#options.clusterId)
    const answer = await connection.send(VoteRequest, VoteResponse, draft)
    return { kind: 'voteAnswered', from, preVote, ...readVoteAnswer(answer) }
  }
}

/** Classifies a network or RPC error for the core, and rethrows any other. */
export function reasonOf(error: unknown): FailureReason {
  if (error instanceof NetworkError) {
    if (error.code === 'REFUSED') return 'refused'
    return error.code === 'RESET' ? 'lost' : 'timedOut'
  }
  if (error instanceof RpcError) {
    if (error.code === 'UNSUPPORTED_VERSION') return 'unsupported'
    return error.code === 'CLOSED' ? 'lost' : 'timedOut'
  }
  throw error
}
