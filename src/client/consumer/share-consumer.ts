/**
 * Consumes a queue as a member of a share group (KIP-932). For each leader one loop acquires
 * records, hands them over, and acknowledges them before it asks for more.
 */
import { partitionName } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import { aborted, sleepUnlessAborted } from '#foundation/io'
import { errorCodes } from '#kafka/protocol'
import { Backoff } from '../backoff.ts'
import type { ClusterClient } from '../cluster-client.ts'
import { KafkaError, isRetriable } from '../errors.ts'
import { END, listOffsets } from '../offsets/list-offsets.ts'
import { partitionsOf } from '../offsets/resolve.ts'
import { findLeaders } from '../partitions.ts'
import { acknowledgementsOf, acquiredBatches } from './acquired.ts'
import type { AcquiredBatch, Verdict } from './acquired.ts'
import { Allowance } from './allowance.ts'
import { deletionTeller } from './deleted-topics.ts'
import { batchesOf } from './fetch.ts'
import { untilFullyAssigned } from './full-assignment.ts'
import { Membership } from './membership.ts'
import type { AssignedPartition, MembershipOptions } from './membership.ts'
import { ShareSession } from './share-session.ts'
import type { PartitionAcknowledgements, ShareFetchPartition } from './share-session.ts'

/** The default of Apache Kafka's `max.poll.records`. */
const RECORDS_PER_FETCH = 500
/** How long the broker may wait for records. Stopping the consumer can take this long too. */
const WAIT_MS = 500
/** Pause before partitions without a leader are looked up again while others are read. */
const LEADER_RETRY_MS = 1_000
/**
 * The consumer gives up after a partition has failed for this long. The group's coordinator may
 * take a minute and a heartbeat to find that the partition's state is lost.
 */
const FAILING_MS_MAX = 90_000
/** A first fetch can come back empty only because the leader was loading the queue's state. */
const EMPTY_FETCHES_AT_END = 2

export interface Acknowledged extends TopicPartition {
  readonly offset: number
  readonly verdict: Verdict
}

export interface QueueOptions extends Omit<MembershipOptions, 'assignor'> {
  readonly signal: AbortSignal
  /** Stop at the end that the logs have now, or earlier if nothing is left for this member. */
  readonly stopsAtEnd: boolean
  /**
   * Stop after this many records, and acquire no more than these. Apache Kafka 4.1 gives whole
   * batches nevertheless; the rest is then released.
   */
  readonly recordsMax?: number | undefined
  /** Resolves with a verdict for each record. Null releases them, and stops the consumer. */
  readonly take: (batch: AcquiredBatch) => Promise<readonly Verdict[] | null>
  /** Is told the leader's answer. After an error the records may be delivered again. */
  readonly onAcknowledged?: (records: readonly Acknowledged[], error: Error | null) => void
}

/** Resolves when the member has closed its sessions and left. */
export async function consumeAsQueue(client: ClusterClient, options: QueueOptions): Promise<void> {
  const ends = options.stopsAtEnd
    ? await listOffsets(client, await partitionsOf(client, options.topics, null), END)
    : null
  const member = new Membership(client, 'share', options)
  try {
    await new QueueConsumer(client, member, ends, options).run()
  } finally {
    await member.leave()
  }
}

class QueueConsumer {
  readonly #client: ClusterClient
  readonly #member: Membership
  readonly #options: QueueOptions
  /** Where to stop, by {@link partitionName}. Null: nowhere. */
  readonly #ends: ReadonlyMap<string, number> | null
  readonly #finished = new Set<string>()
  readonly #allowance: Allowance
  readonly #stop = new AbortController()
  /** By the id of the node. */
  readonly #sessions = new Map<number, ShareSession>()
  /** Since when a partition has been failing, by {@link partitionName}. */
  readonly #failingSinceMs = new Map<string, number>()
  #leftCount: number

  constructor(
    client: ClusterClient,
    member: Membership,
    ends: ReadonlyMap<string, number> | null,
    options: QueueOptions,
  ) {
    this.#client = client
    this.#member = member
    this.#ends = ends
    this.#options = options
    this.#leftCount = options.recordsMax ?? Infinity
    this.#allowance = new Allowance(this.#leftCount)
  }

  async run(): Promise<void> {
    const stopped = AbortSignal.any([this.#options.signal, this.#stop.signal])
    const tellDeletions = deletionTeller(this.#client, this.#options.warn)
    try {
      while (!stopped.aborted && this.#leftCount > 0) {
        const assignment = this.#member.acceptAssignment()
        const signal = AbortSignal.any([stopped, assignment.changedSignal])
        await tellDeletions(assignment.partitions)
        await this.#read(assignment.partitions, signal)
        const options = { ...this.#options, signal }
        if (this.#ends === null) await aborted(signal)
        else if (await untilFullyAssigned(this.#client, this.#member, assignment, options)) return
      }
    } finally {
      await Promise.all(Array.from(this.#sessions.keys(), (id) => this.#closeSession(id)))
    }
  }

  /** Reads until the signal or the end. When a leader changes, all loops begin anew. */
  async #read(partitions: readonly AssignedPartition[], signal: AbortSignal): Promise<void> {
    const backoff = new Backoff(this.#client, Infinity)
    this.#failingSinceMs.clear()
    while (!signal.aborted) {
      const open = partitions.filter((it) => !this.#finished.has(partitionName(it)))
      if (open.length === 0) return
      if (this.#failingSinceMs.size === 0) backoff.reset()
      const byLeader = await this.#byLeader(open)
      for (const id of this.#sessions.keys()) if (!byLeader.has(id)) await this.#closeSession(id)
      const again = new AbortController()
      const until = AbortSignal.any([signal, again.signal])
      const loops = Array.from(byLeader, async ([leaderId, led]) => {
        try {
          if (await this.#readFrom(leaderId, led, until)) return
        } catch (error) {
          again.abort()
          throw error
        }
        // The other leaders are read meanwhile.
        if (!until.aborted) await backoff.wait()
        again.abort()
      })
      for (const result of await Promise.allSettled(loops)) {
        if (result.status === 'rejected') throw result.reason
      }
    }
  }

  /** The key -1 has the partitions without a known leader. */
  async #byLeader(
    partitions: readonly AssignedPartition[],
  ): Promise<Map<number, AssignedPartition[]>> {
    try {
      const topics = partitions.map(({ topic }) => topic)
      const leaders = await findLeaders(this.#client, topics)
      return Map.groupBy(partitions, (it) => leaders.get(partitionName(it)) ?? -1)
    } catch (error) {
      this.#noteFailure(partitions, error)
      return new Map([[-1, [...partitions]]])
    }
  }

  /** Returns true if it has finished the partitions; false at the signal, or if one has failed. */
  async #readFrom(
    nodeId: number,
    partitions: readonly AssignedPartition[],
    signal: AbortSignal,
  ): Promise<boolean> {
    if (nodeId < 0) {
      this.#noteFailure(partitions, new KafkaError(errorCodes.LEADER_NOT_AVAILABLE, 'fetch'))
      await sleepUnlessAborted(this.#client.io.clock, LEADER_RETRY_MS, signal)
      return false
    }
    for (let emptyCount = 0; !signal.aborted;) {
      const open = partitions.filter((it) => !this.#finished.has(partitionName(it)))
      if (open.length === 0) return true
      const fetched = await this.#fetchAndTake(nodeId, open, signal)
      if (fetched === null) return false
      emptyCount = fetched.some((it) => it.acquiredRecords.length > 0) ? 0 : emptyCount + 1
      if (this.#ends !== null && emptyCount === EMPTY_FETCHES_AT_END) {
        for (const partition of open) this.#finished.add(partitionName(partition))
      }
    }
    return false
  }

  /** Returns null at the signal, or if a partition has failed. */
  async #fetchAndTake(
    nodeId: number,
    partitions: readonly AssignedPartition[],
    signal: AbortSignal,
  ): Promise<ShareFetchPartition[] | null> {
    let fetched: ShareFetchPartition[] = []
    try {
      const session = await this.#sessionWith(nodeId)
      const judged: Judged[] = []
      await this.#allowance.spend(RECORDS_PER_FETCH, async (count) => {
        if (signal.aborted) return 0
        fetched = await session.fetch(partitions, count, WAIT_MS)
        for (const it of fetched) {
          if (it.acquiredRecords.length > 0) judged.push(await this.#judge(it, nodeId))
        }
        return judged.reduce((sum, { verdicts }) => sum + verdicts.size, 0)
      })
      if (judged.length > 0) await this.#acknowledge(session, judged)
    } catch (error) {
      this.#noteFailure(partitions, error)
      await this.#closeSession(nodeId)
      return null
    }
    const byName = new Map(fetched.map((it) => [partitionName(it), it]))
    let isWell = !signal.aborted
    for (const partition of partitions) {
      const name = partitionName(partition)
      const { errorCode = 0, errorMessage } = byName.get(name) ?? {}
      if (errorCode === 0) this.#failingSinceMs.delete(name)
      else this.#noteFailure([partition], new KafkaError(errorCode, `fetch ${name}`, errorMessage))
      isWell &&= errorCode === 0
    }
    return isWell ? fetched : null
  }

  /** Hands the acquired records over. Those that are not taken will be released. */
  async #judge(partition: ShareFetchPartition, nodeId: number): Promise<Judged> {
    const { acquiredRecords: ranges } = partition
    // The broker acquires no aborted records for a group that reads only committed ones.
    const all = batchesOf({ ...partition, abortedTransactions: null }, 0, nodeId)
    const verdicts = new Map<number, Verdict>()
    for (const batch of acquiredBatches(all, ranges)) {
      const given = await this.#take(batch)
      for (const [index, { offset }] of batch.records.entries()) {
        verdicts.set(offset, given[index] ?? 'release')
      }
    }
    const name = partitionName(partition)
    const end = this.#ends === null ? Infinity : (this.#ends.get(name) ?? 0)
    if (ranges.some(({ lastOffset }) => lastOffset + 1 >= end)) this.#finished.add(name)
    return { ...partition, verdicts, batches: acknowledgementsOf(ranges, verdicts) }
  }

  /** Returns the verdicts on the first records of the batch; the others were not taken. */
  async #take(batch: AcquiredBatch): Promise<readonly Verdict[]> {
    const records = batch.records.slice(0, this.#leftCount)
    if (records.length === 0) return []
    this.#leftCount -= records.length
    const verdicts = await this.#options.take({ ...batch, records })
    if (verdicts === null) this.#leftCount = 0
    if (this.#leftCount === 0) this.#stop.abort()
    return verdicts ?? []
  }

  async #acknowledge(session: ShareSession, judged: readonly Judged[]): Promise<void> {
    const tell = ({ topic, partition, verdicts }: Judged, error: Error | null): void => {
      const { warn, onAcknowledged } = this.#options
      if (error !== null) {
        const name = partitionName(topic, partition)
        warn(`${name}: ${verdicts.size} records may be delivered again. ${error.message}`)
      }
      const records = Array.from(verdicts, ([offset, verdict]) => ({
        topic,
        partition,
        offset,
        verdict,
      }))
      onAcknowledged?.(records, error)
    }
    const errors = await session.acknowledge(judged).catch((error: unknown) => {
      for (const item of judged) tell(item, error as Error)
      throw error
    })
    for (const [index, item] of judged.entries()) tell(item, errors[index] ?? null)
  }

  /** Throws the error unless it may pass, or if one of the partitions has failed for too long. */
  #noteFailure(partitions: readonly AssignedPartition[], error: unknown): void {
    if (!isRetriable(error) && !isReset(error)) throw error
    const nowMs = this.#client.nowMs()
    for (const partition of partitions) {
      const sinceMs = this.#failingSinceMs.get(partitionName(partition)) ?? nowMs
      if (nowMs - sinceMs >= FAILING_MS_MAX) throw error
      this.#failingSinceMs.set(partitionName(partition), sinceMs)
    }
  }

  async #sessionWith(nodeId: number): Promise<ShareSession> {
    const known = this.#sessions.get(nodeId)
    if (known !== undefined) return known
    const { memberId } = this.#member
    const node = await this.#client.node(nodeId, `share ${memberId}`)
    const session = new ShareSession(node, this.#options.groupId, memberId)
    this.#sessions.set(nodeId, session)
    return session
  }

  async #closeSession(nodeId: number): Promise<void> {
    const session = this.#sessions.get(nodeId)
    this.#sessions.delete(nodeId)
    await session?.close()
  }
}

interface Judged extends PartitionAcknowledgements {
  readonly verdicts: ReadonlyMap<number, Verdict>
}

/** The queue's offsets were reset. The leader loads its state anew for the next fetch. */
function isReset(error: unknown): boolean {
  return error instanceof KafkaError && error.errorCode === errorCodes.FENCED_STATE_EPOCH
}
