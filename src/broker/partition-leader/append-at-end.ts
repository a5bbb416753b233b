/**
 * The sending and the receiving side of AppendAtEnd, which appends a batch only if its sender has
 * read the whole log. `kafka/protocol/extensions/32006-append-at-end.ts` says what the API promises.
 */
import { randomUuid, ZERO_UUID } from '#foundation/base'
import type { Uuid } from '#foundation/base'
import { NetworkError } from '#foundation/io'
import type { Decoded, Draft } from '#kafka/codec'
import { errorCodes } from '#kafka/protocol'
import { AppendAtEndRequest, AppendAtEndResponse } from '#kafka/protocol/extensions'
import { checkProduced, isTransactional } from '#kafka/records'
import { ConnectionCache, RpcError } from '#kafka/rpc'
import { PendingAcks } from '#broker/replication'
import type { Partition } from '#broker/replication'
import { findLeaderAwaitingHighWatermark, findTopic } from './lookup.ts'
import type { LeadingNode } from './lookup.ts'
import type { ConnectTo } from './peer-calls.ts'
import { Reservation } from './reservation.ts'
import type { Caller } from './share/fetching.ts'

/** The response's part of the node's memory budget. */
type Memory = Caller['memory'] & { readonly isConnectionClosed: boolean; decompressedBytes: number }
type Request = Decoded<typeof AppendAtEndRequest>
/** What a registry neither sends nor reads. */
type SinceVersion1 =
  | 'wantsRecords'
  | 'writerEpoch'
  | 'fenceId'
  | 'logStartMax'
  | 'baseOffset'
  | 'logStart'
  | 'leaderEpoch'
export type AppendedAtEnd = Omit<Decoded<typeof AppendAtEndResponse>, SinceVersion1>

const READ_BYTES = 256 * 1024
/** How long the leader waits for its followers. */
const WAIT_MS = 3_000
const PEER_TIMEOUT_MS = WAIT_MS + 2_000

const reservations = new WeakMap<Partition, Reservation>()

/** What one leadership knows of the writers that fence each other. */
interface Fence {
  readonly id: Uuid
  writerEpochMax: number
}

const fences = new WeakMap<object, Fence>()

/** @param memory none for the node's own registry */
export async function appendAtEnd(
  node: LeadingNode,
  request: Request,
  memory?: Memory,
): Promise<AppendedAtEnd & Draft<typeof AppendAtEndResponse>> {
  const { topicId, partitionIndex, batch, reservingId, wantsRecords, writerEpoch } = request
  const partition = await findLeaderAwaitingHighWatermark(
    node,
    { topicId },
    partitionIndex,
    undefined,
  )
  if (typeof partition === 'number') return refusal(partition)
  const { leader } = partition
  const isCertain = (): boolean =>
    partition.leader === leader && partition.isUsable && !partition.isHighWatermarkUnconfirmed
  if (leader === null || !isCertain()) return refusal(errorCodes.NOT_LEADER_OR_FOLLOWER)

  const fence = writerEpoch < 0 ? null : raiseFence(node, leader, writerEpoch)
  let baseOffset = -1
  let hasAppended = false
  let leaderEpoch = -1
  if (batch !== null || fence !== null) {
    // Equal offsets do not prove an equal history, so the epochs are compared first.
    const seen = wantsRecords ? await read(partition, request, 0) : null
    if (seen !== null && seen.errorCode !== 0) return seen
    const reservation = reservations.get(partition) ?? new Reservation()
    reservations.set(partition, reservation)
    const obstacle = () => partition.log.movePause ?? reservation.admit(reservingId)
    for (let wait = obstacle(); wait !== null; wait = obstacle()) await wait
    if (!isCertain()) return refusal(errorCodes.NOT_LEADER_OR_FOLLOWER)
    if (fence !== null && writerEpoch < fence.writerEpochMax) {
      return refusal(errorCodes.PRODUCER_FENCED)
    }
    const { logStart, logEnd } = partition.log
    const fits =
      request.logStartMax < 0 ? logEnd === request.offset : logStart <= request.logStartMax
    const hasWon = fits && (fence?.id ?? ZERO_UUID) === request.fenceId
    if (!hasWon && reservingId >= 0) reservation.hold(reservingId, node.io.clock)
    const appended = hasWon && batch !== null ? append(node, partition, batch, memory) : -1
    if (typeof appended !== 'number') return appended
    if (appended >= logEnd) leaderEpoch = partition.leaderEpoch
    // The loser waits too, because it needs the winner's records for its next try. So does a new
    // writer, which must see all that the fenced one has appended.
    const failure = await commit(node, partition)
    if (failure !== null) return failure
    baseOffset = appended
    hasAppended = baseOffset >= logEnd
  }
  const isProven = hasAppended || (await leader.lease.confirmLeadership(WAIT_MS))
  if (!isProven || !isCertain()) return refusal(errorCodes.NOT_LEADER_OR_FOLLOWER)
  // An eligible replica outside the ISR (KIP-966) may have a batch of the fenced writer, and lead next.
  if (fence !== null && !hasAppended && leader.state.isUnderMinIsr) {
    return refusal(errorCodes.NOT_ENOUGH_REPLICAS)
  }
  const { highWatermark } = partition
  const more = { baseOffset, logStart: partition.log.logStart, fenceId: fence?.id ?? ZERO_UUID }
  if (wantsRecords) return { ...(await read(partition, request, READ_BYTES, memory)), ...more }
  return { errorCode: 0, errorMessage: null, highWatermark, records: null, leaderEpoch, ...more }
}

function raiseFence({ io }: LeadingNode, leader: object, writerEpoch: number): Fence {
  const fence = fences.get(leader) ?? {
    id: randomUuid((size) => io.entropy.randomBytes(size)),
    writerEpochMax: writerEpoch,
  }
  fences.set(leader, fence)
  fence.writerEpochMax = Math.max(fence.writerEpochMax, writerEpoch)
  return fence
}

/** Returns the batch's offset, which for a retry is that of the first copy. */
function append(
  { io }: LeadingNode,
  partition: Partition,
  batch: Buffer,
  memory?: Memory,
): AppendedAtEnd | number {
  const rules = { ...partition.validationConfig, nowMs: io.clock.wallMs(), zstdAllowed: true }
  const checked = checkProduced(batch, rules)
  if (memory) memory.decompressedBytes += checked.decompressedBytes
  if (!checked.ok) {
    const { kind, message } = checked.refusal
    const isLarge = kind === 'messageTooLarge' || kind === 'recordListTooLarge'
    if (memory && isLarge) memory.decompressedBytes = Infinity
    return refusal(isLarge ? errorCodes.MESSAGE_TOO_LARGE : errorCodes.INVALID_RECORD, message)
  }
  if (isTransactional(checked.batch.header)) {
    return refusal(errorCodes.INVALID_RECORD, 'Cannot append: no transaction may write this way')
  }
  const outcome = partition.append(checked.batch, -1)
  return outcome.ok ? outcome.baseOffset : refusal(outcome.errorCode, outcome.message)
}

/** Resolves with null when all that the log has now is committed. */
async function commit({ io }: LeadingNode, partition: Partition): Promise<AppendedAtEnd | null> {
  if (!partition.isUsable) return refusal(errorCodes.KAFKA_STORAGE_ERROR)
  const offsetEnd = partition.log.logEnd
  if (offsetEnd <= partition.highWatermark) return null
  let errorCode = 0
  const pending = new PendingAcks()
  pending.add({ partition, acks: -1, offsetEnd, done: (code) => (errorCode = code) })
  await pending.waitForAll(io.clock, WAIT_MS)
  return errorCode === 0 ? null : refusal(errorCode)
}

async function read(
  partition: Partition,
  request: Request,
  maxBytes: number,
  memory?: Memory,
): Promise<AppendedAtEnd> {
  const { offset, lastEpoch } = request
  // Taken first: with a later one, the sender would take the missing records for a gap.
  const { highWatermark } = partition
  const reservedBytes = memory?.reserveForRead(maxBytes) ?? Infinity
  const outcome = await partition.fetchForConsumer({
    offset: offset < 0 ? partition.log.logStart : offset,
    lastFetchedEpoch: lastEpoch,
    currentLeaderEpoch: -1,
    readCommitted: false,
    maxBytes: Math.min(maxBytes, reservedBytes),
    minOneBatch: maxBytes > 0,
    firstBatchBytesMax: reservedBytes,
  })
  const { errorCode, divergingEpoch, records, oversizedBatchBytes } = outcome
  if (memory && oversizedBatchBytes !== undefined) {
    await memory.reserveFirstBatch(oversizedBatchBytes)
    if (memory.isConnectionClosed || !partition.isUsable)
      return refusal(errorCodes.NOT_LEADER_OR_FOLLOWER)
    return read(partition, request, maxBytes, memory)
  }
  memory?.holdRecords(records)
  if (divergingEpoch !== null) return refusal(errorCodes.OFFSET_OUT_OF_RANGE)
  if (errorCode !== 0) return refusal(errorCode)
  return { errorCode, errorMessage: null, highWatermark, records }
}

function refusal(errorCode: number, errorMessage: string | null = null): AppendedAtEnd {
  return { errorCode, errorMessage, highWatermark: -1, records: null }
}

/** Sends AppendAtEnd to the partition's leader, which may be this node. */
export class AppendAtEndClient {
  readonly #node: LeadingNode
  readonly #connectTo: ConnectTo
  readonly #connections = new ConnectionCache()

  constructor(node: LeadingNode, connectTo: ConnectTo) {
    this.#node = node
    this.#connectTo = connectTo
  }

  /** Tries once. After an error the batch may have been appended anyway. */
  async send(
    draft: Omit<Request, 'reservingId' | SinceVersion1>,
    reserves = false,
  ): Promise<AppendedAtEnd> {
    const node = this.#node
    const reservingId = reserves ? node.nodeId : -1
    const request = {
      ...draft,
      reservingId,
      wantsRecords: true,
      writerEpoch: -1,
      fenceId: ZERO_UUID,
      logStartMax: -1,
    }
    const leader = findTopic(node, request)?.partitions[request.partitionIndex]?.leader ?? -1
    if (leader < 0) return refusal(errorCodes.LEADER_NOT_AVAILABLE)
    if (leader === node.nodeId) {
      // An append writes the offset into the batch, which the caller may send again.
      return appendAtEnd(node, { ...request, batch: request.batch && Buffer.from(request.batch) })
    }
    const key = String(leader)
    try {
      const connection = await this.#connections.get(key, () => this.#connectTo(leader))
      if (connection.versionOf(AppendAtEndRequest) === null) {
        const why = `broker ${leader} is Apache Kafka`
        return refusal(errorCodes.UNSUPPORTED_VERSION, why)
      }
      const options = { timeoutMs: PEER_TIMEOUT_MS }
      return await connection.send(AppendAtEndRequest, AppendAtEndResponse, request, options)
    } catch (error) {
      if (!(error instanceof RpcError || error instanceof NetworkError)) throw error
      void this.#connections.drop(key)
      return refusal(errorCodes.NETWORK_EXCEPTION, `broker ${leader}: ${error.message}`)
    }
  }

  close(): void {
    void this.#connections.dropAll()
  }
}
