/** Handles the quorum's requests: takes a decoded request, and returns the response to encode. */
import type { Decoded, Draft } from '#kafka/codec'
import {
  AddRaftVoterApi,
  BeginQuorumEpochApi,
  EndQuorumEpochApi,
  errorCodes,
  FetchSnapshotApi,
  RemoveRaftVoterApi,
  UpdateRaftVoterApi,
  VoteApi,
} from '#kafka/protocol'
import type {
  AddRaftVoterRequest,
  AddRaftVoterResponse,
  BeginQuorumEpochRequest,
  BeginQuorumEpochResponse,
  DescribeQuorumRequest,
  DescribeQuorumResponse,
  EndQuorumEpochRequest,
  EndQuorumEpochResponse,
  FetchRequest,
  FetchResponse,
  FetchSnapshotRequest,
  FetchSnapshotResponse,
  RemoveRaftVoterRequest,
  RemoveRaftVoterResponse,
  UpdateRaftVoterRequest,
  UpdateRaftVoterResponse,
  VoteRequest,
  VoteResponse,
} from '#kafka/protocol'
import type { ReadResult } from '#storage/log'
import { describeQuorum } from '../core/describe.ts'
import type { LeaderAndEpoch } from '../core/state.ts'
import { leaderErrorCode } from '../core/transitions.ts'
import { addProblem } from '../core/voter-changes.ts'
import type { Voter } from '../core/voters.ts'
import type { QuorumDeps, Replica } from '../replica-driver.ts'
import type { SnapshotId } from '../snapshots/snapshot-file.ts'
import type { Snapshots } from '../snapshots/snapshots-driver.ts'
import type { MetadataLog } from '../storage/log-driver.ts'
import { chooseEndpoint, endpointOn } from './peers.ts'
import {
  leaderFields,
  METADATA_TOPIC,
  nodeEndpoints,
  readAddVoter,
  readBeginEpoch,
  readEndEpoch,
  readFetch,
  readUpdateVoter,
  readVote,
  writeEpochAnswer,
  writeFetchAnswer,
  writeUpdateVoterAnswer,
  writeVoteAnswer,
} from './wire-requests.ts'

const NO_RECORDS = Buffer.alloc(0)
/** Caps one read regardless of the request, so that it does not block the event loop. */
const READ_BYTES_MAX = 8 * 1024 * 1024
/** The sender tries again, and learns neither epoch nor leader. */
const NOT_ADMITTED = errorCodes.BROKER_NOT_AVAILABLE

export interface RequestsOptions {
  /** See `CopyCheck.admits`. */
  readonly admits: (nodeId: number, fetchOffset: number | null) => boolean
  readonly clusterId?: string
  readonly listenerName?: string
}

export class QuorumRequests {
  readonly #deps: QuorumDeps
  readonly #log: MetadataLog
  readonly #replica: Replica
  readonly #snapshots: Snapshots
  readonly #options: RequestsOptions
  #readCount = 0

  constructor(
    deps: QuorumDeps,
    log: MetadataLog,
    replica: Replica,
    snapshots: Snapshots,
    options: RequestsOptions,
  ) {
    this.#deps = deps
    this.#log = log
    this.#replica = replica
    this.#snapshots = snapshots
    this.#options = options
  }

  /** True while a fetch waits for this node's disk. */
  get isReading(): boolean {
    return this.#readCount > 0
  }

  async vote(
    request: Decoded<typeof VoteRequest>,
    listener?: string,
  ): Promise<Draft<typeof VoteResponse>> {
    const parsed = this.#validate(request.clusterId, readVote(request))
    if (typeof parsed === 'number') return VoteApi.refuse(request, parsed)
    if (!this.#options.admits(parsed.candidate.id, null))
      return VoteApi.refuse(request, NOT_ADMITTED)
    const asked = { kind: 'voteAsked', request: parsed } as const
    const { reply, leaderInfo } = await this.#replica.ask((token) => ({ ...asked, token }))
    return writeVoteAnswer(
      this.#seenFrom(listener, leaderInfo),
      reply.kind === 'vote' && reply.isGranted,
    )
  }

  async beginEpoch(
    request: Decoded<typeof BeginQuorumEpochRequest>,
    listener?: string,
  ): Promise<Draft<typeof BeginQuorumEpochResponse>> {
    const parsed = this.#validate(request.clusterId, readBeginEpoch(request))
    if (typeof parsed === 'number') return BeginQuorumEpochApi.refuse(request, parsed)
    if (!this.#options.admits(parsed.leaderId, null))
      return BeginQuorumEpochApi.refuse(request, NOT_ADMITTED)
    const asked = { kind: 'beginEpochAsked', request: parsed } as const
    const { leaderInfo } = await this.#replica.ask((token) => ({ ...asked, token }))
    return writeEpochAnswer(this.#seenFrom(listener, leaderInfo))
  }

  async endEpoch(
    request: Decoded<typeof EndQuorumEpochRequest>,
    listener?: string,
  ): Promise<Draft<typeof EndQuorumEpochResponse>> {
    const parsed = this.#validate(request.clusterId, readEndEpoch(request))
    if (typeof parsed === 'number') return EndQuorumEpochApi.refuse(request, parsed)
    if (!this.#options.admits(parsed.leaderId, null))
      return EndQuorumEpochApi.refuse(request, NOT_ADMITTED)
    const asked = { kind: 'endEpochAsked', request: parsed } as const
    const { leaderInfo } = await this.#replica.ask((token) => ({ ...asked, token }))
    return writeEpochAnswer(this.#seenFrom(listener, leaderInfo))
  }

  async fetch(
    request: Decoded<typeof FetchRequest>,
    listener?: string,
  ): Promise<Draft<typeof FetchResponse>> {
    const parsed = this.#validate(request.clusterId, readFetch(request))
    if (typeof parsed === 'number') return { errorCode: parsed, responses: [] }
    if (!this.#options.admits(parsed.replica.id, parsed.offset))
      return { errorCode: NOT_ADMITTED, responses: [] }
    const asked = { kind: 'fetchAsked', request: parsed } as const
    const { reply, leaderInfo: known } = await this.#replica.ask((token) => ({ ...asked, token }))
    const leaderInfo = this.#seenFrom(listener, known)
    const nothing = { highWatermark: null, diverging: null, snapshot: null }
    const { base } = this.#replica.state.log
    if (reply.kind !== 'fetch')
      return writeFetchAnswer({ ...leaderInfo, ...nothing }, base.offsetEnd, NO_RECORDS)
    const { read, logStart } = reply
    if (read === null) return writeFetchAnswer({ ...leaderInfo, ...reply }, logStart, NO_RECORDS)
    const maxBytes = Math.min(Math.max(parsed.maxBytes, 1), READ_BYTES_MAX)
    const options = { maxBytes, offsetEndMax: read.offsetEnd, minOneBatch: true }
    let result: ReadResult
    this.#readCount += 1
    try {
      result = await this.#log.read(read.offset, options)
    } finally {
      this.#readCount -= 1
    }
    // If leadership was lost during the read, the records may no longer be valid.
    if (leaderErrorCode(this.#replica.state, parsed.epoch) !== errorCodes.NONE) {
      const late = this.#replica.leaderInfo(errorCodes.NOT_LEADER_OR_FOLLOWER)
      return writeFetchAnswer(
        { ...this.#seenFrom(listener, late), ...nothing },
        logStart,
        NO_RECORDS,
      )
    }
    if (result.kind !== 'batches') {
      const errorCode = errorCodes.KAFKA_STORAGE_ERROR
      return writeFetchAnswer({ ...leaderInfo, ...nothing, errorCode }, logStart, NO_RECORDS)
    }
    return writeFetchAnswer({ ...leaderInfo, ...reply }, logStart, result.buffer)
  }

  fetchSnapshot(
    request: Decoded<typeof FetchSnapshotRequest>,
    listener?: string,
  ): Promise<Draft<typeof FetchSnapshotResponse>> {
    const [topic] = request.topics
    const asked = topic?.partitions[0]
    const isOne = request.topics.length === 1 && topic?.partitions.length === 1
    const isMetadata = topic?.name === METADATA_TOPIC && asked?.partition === 0
    const parsed = this.#validate(request.clusterId, isOne && isMetadata ? (asked ?? null) : null)
    if (typeof parsed === 'number') return Promise.resolve(FetchSnapshotApi.refuse(request, parsed))
    const { snapshotId, position, currentLeaderEpoch, replicaDirectoryId } = parsed
    const id = { offsetEnd: snapshotId.endOffset, epoch: snapshotId.epoch }
    const chunk = this.#readChunk(id, currentLeaderEpoch, position, request.maxBytes)
    const leaderInfo = this.#replica.leaderInfo(chunk.errorCode)
    if (chunk.errorCode === errorCodes.NONE) {
      const replica = { id: request.replicaId, directoryId: replicaDirectoryId }
      this.#replica.feed({ kind: 'snapshotAsked', replica })
    }
    const partition = {
      index: 0,
      errorCode: chunk.errorCode,
      snapshotId,
      currentLeader: leaderFields(leaderInfo),
      size: chunk.size,
      position,
      unalignedRecords: chunk.bytes,
    }
    return Promise.resolve({
      errorCode: errorCodes.NONE,
      topics: [{ name: METADATA_TOPIC, partitions: [partition] }],
      nodeEndpoints: nodeEndpoints(this.#seenFrom(listener, leaderInfo)),
    })
  }

  describe(
    request: Decoded<typeof DescribeQuorumRequest>,
  ): Promise<Draft<typeof DescribeQuorumResponse>> {
    const { clock } = this.#deps
    const [nowMs, wallMs] = [clock.monotonicMs(), clock.wallMs()]
    return Promise.resolve(describeQuorum(this.#replica.state, request, nowMs, wallMs))
  }

  async addVoter(
    request: Decoded<typeof AddRaftVoterRequest>,
  ): Promise<Draft<typeof AddRaftVoterResponse>> {
    const { clusterId, timeoutMs, listeners, ackWhenCommitted } = request
    const refuse = (errorCode: number, message?: string | null) =>
      AddRaftVoterApi.refuse(request, errorCode, message)
    if (this.#isOtherCluster(clusterId)) return refuse(errorCodes.INCONSISTENT_CLUSTER_ID)
    const to = chooseEndpoint(listeners, this.#options.listenerName ?? null)
    if (to === null) return refuse(errorCodes.INVALID_REQUEST, 'The voter has no listener')
    // Run the local checks before contacting the new voter. Assume for now that its versions fit.
    const { state } = this.#replica
    const { kraftVersion } = state
    const first = readAddVoter(request, { min: kraftVersion, max: kraftVersion })
    const problem = addProblem(state, first, this.#deps.clock.monotonicMs())
    if (problem !== null) return refuse(problem.errorCode, problem.message)
    let voter: Voter
    try {
      const range = await this.#replica.peers.kraftVersionsOf(to)
      voter = readAddVoter(request, range)
    } catch (error) {
      const message = `Cannot ask node ${request.voterId} at ${to.host}:${to.port} for its versions: ${error instanceof Error ? error.message : String(error)}`
      return refuse(errorCodes.REQUEST_TIMED_OUT, message)
    }
    return this.#change(timeoutMs, (token) => ({
      kind: 'addVoterAsked',
      token,
      voter,
      ackWhenCommitted,
    }))
  }

  async removeVoter(
    request: Decoded<typeof RemoveRaftVoterRequest>,
  ): Promise<Draft<typeof RemoveRaftVoterResponse>> {
    const { clusterId, voterId: id, voterDirectoryId: directoryId } = request
    if (this.#isOtherCluster(clusterId))
      return RemoveRaftVoterApi.refuse(request, errorCodes.INCONSISTENT_CLUSTER_ID)
    return this.#change(CHANGE_TIMEOUT_MS, (token) => ({
      kind: 'removeVoterAsked',
      token,
      voter: { id, directoryId },
    }))
  }

  async updateVoter(
    request: Decoded<typeof UpdateRaftVoterRequest>,
    listener?: string,
  ): Promise<Draft<typeof UpdateRaftVoterResponse>> {
    if (this.#isOtherCluster(request.clusterId)) {
      return UpdateRaftVoterApi.refuse(request, errorCodes.INCONSISTENT_CLUSTER_ID)
    }
    const asked = { kind: 'updateVoterAsked', request: readUpdateVoter(request) } as const
    const { leaderInfo } = await this.#replica.ask((token) => ({ ...asked, token }))
    return writeUpdateVoterAnswer(this.#seenFrom(listener, leaderInfo))
  }

  /** Passes a voter change to the core, and waits up to `timeoutMs` for its reply. */
  async #change(
    timeoutMs: number,
    event: (token: number) => Parameters<Replica['feed']>[0],
  ): Promise<Draft<typeof AddRaftVoterResponse>> {
    let abandon = (): void => {}
    const asked = this.#replica.ask((token) => {
      abandon = () => this.#replica.feed({ kind: 'changeAbandoned', token })
      return event(token)
    })
    const { promise: timedOut, resolve } = Promise.withResolvers<null>()
    const timer = this.#deps.clock.after(timeoutMs, () => resolve(null))
    const answer = await Promise.race([asked, timedOut])
    timer.cancel()
    if (answer === null) {
      abandon()
      const errorMessage = 'The change was not committed in time'
      return { errorCode: errorCodes.REQUEST_TIMED_OUT, errorMessage }
    }
    const { reply } = answer
    const message = reply.kind === 'plain' ? reply.message : undefined
    return { errorCode: reply.errorCode, errorMessage: message ?? null }
  }

  /**
   * Names the leader's address on the listener through which a request came. While a quorum moves
   * to another listener, the sender may not speak the protocol of the one that this node uses.
   */
  #seenFrom(listener: string | undefined, info: LeaderAndEpoch): LeaderAndEpoch {
    const { state } = this.#replica
    if (listener === undefined || listener === state.listenerName) return info
    return { ...info, leaderEndpoint: endpointOn(state, info.leaderId, listener) }
  }

  #isOtherCluster(clusterId: string | null): boolean {
    const own = this.#options.clusterId ?? null
    return clusterId !== null && own !== null && clusterId !== own
  }

  /** Returns the parsed request, or a top-level error code. */
  #validate<T>(clusterId: string | null, request: T | null): T | number {
    if (this.#isOtherCluster(clusterId)) return errorCodes.INCONSISTENT_CLUSTER_ID
    return request ?? errorCodes.INVALID_REQUEST
  }

  #readChunk(
    id: SnapshotId,
    epoch: number,
    position: number,
    maxBytes: number,
  ): { readonly errorCode: number; readonly size: number; readonly bytes: Buffer } {
    const refuse = (errorCode: number): { errorCode: number; size: number; bytes: Buffer } => ({
      errorCode,
      size: 0,
      bytes: NO_RECORDS,
    })
    const errorCode = leaderErrorCode(this.#replica.state, epoch)
    if (errorCode !== errorCodes.NONE) return refuse(errorCode)
    const size = this.#snapshots.sizeBytes(id)
    if (size === 0) return refuse(errorCodes.SNAPSHOT_NOT_FOUND)
    if (position < 0 || position >= size) return refuse(errorCodes.POSITION_OUT_OF_RANGE)
    const length = Math.min(Math.max(maxBytes, 1), READ_BYTES_MAX, size - position)
    return { errorCode: errorCodes.NONE, size, bytes: this.#snapshots.read(id, position, length) }
  }
}

/** Timeout of RemoveRaftVoter, whose request carries none. */
const CHANGE_TIMEOUT_MS = 30_000
