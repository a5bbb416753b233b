/**
 * Reads partitions continuously, with one loop for each leader, so that a slow or idle leader never
 * delays the other leaders. Survives leader changes and broker restarts, and detects log
 * truncation. If the consume plan has the topic's id, the loop also detects that the topic was
 * deleted.
 */
import { partitionName, ZERO_UUID } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import { repeat } from '#foundation/io'
import { errorCodes, isRetriable as isRetriableCode } from '#kafka/protocol'
import { Backoff } from '../backoff.ts'
import type { ClusterClient } from '../cluster-client.ts'
import { checkError, isRetriable } from '../errors.ts'
import { listOffsets, START } from '../offsets/list-offsets.ts'
import type { Isolation } from '../offsets/list-offsets.ts'
import { findLeaderships, PARTITION_CHECK_MS } from '../partitions.ts'
import { deletionError, findDeletions } from './deleted-topics.ts'
import type { Deletion, IdentifiedPartition } from './deleted-topics.ts'
import { batchesOf, fetchOnce, fetchById } from './fetch.ts'
import type { FetchedBatch, FetchedPartition } from './fetch.ts'

/** The loop gives up after failing for this long without progress. */
const FAILING_MS_MAX = 60_000
/** Pause before partitions without a leader are looked up again while others are read. */
const LEADER_RETRY_MS = 1_000
/** A wait that is shorter than this is not worth a word. */
const SILENCE_MS_MAX = 2_000
/** A broker may not know a new topic yet, so a topic counts as deleted once it was missing for this long. */
const MISSING_MS_MAX = 2_000

export interface PartitionPlan extends IdentifiedPartition {
  /** Offset of the first record wanted. */
  readonly from: number
  /** Exclusive end offset, or null to read without end. */
  readonly to: number | null
}

/** Why a partition gives no records. */
export interface Wait extends TopicPartition {
  readonly cause: 'end of log' | 'open transaction' | 'no leader'
  readonly position: number
  readonly to: number | null
}

export interface FetchLoopOptions {
  readonly isolation: Isolation
  /** Ends the loop. */
  readonly signal: AbortSignal
  /**
   * Receives each partition's batches in order; the next fetch waits for it. Resolves with null to
   * continue. To stop the loop, resolves with the offset of the first record that it did not take.
   */
  readonly take: (batch: FetchedBatch) => Promise<number | null>
  /** Receives warnings for the user. */
  readonly warn: (message: string) => void
  /** Is called again and again while no partition has moved for a while. */
  readonly onWait?: (waits: readonly Wait[]) => void
  /** Resolves with the plans that replace those of a deleted topic. Default: the loop fails. */
  readonly onDeleted?: ((deletion: Deletion) => Promise<readonly PartitionPlan[]>) | undefined
  /** Also reads the partitions that are added to its topics, from their start and without an end. */
  readonly findsNewPartitions?: boolean
}

interface State extends IdentifiedPartition {
  position: number
  readonly to: number | null
  /** Null if the leader must be looked up. */
  leaderId: number | null
  currentLeaderEpoch: number
  /** An epoch in which the log had all that was read; -1 if none is known. */
  lastFetchedEpoch: number
  /** The last fetch showed committed offsets beyond the last stable offset. */
  hasOpenTransaction: boolean
  /** Since when leaders have refused its fetches. */
  refusedMs: number | null
  /** Since when the metadata has lacked its topic. */
  missingMs: number | null
  isDeleted: boolean
}

export class FetchLoop {
  readonly #client: ClusterClient
  readonly #options: FetchLoopOptions
  #states: readonly State[]
  readonly #backoff: Backoff
  #isStopped = false
  #movedMs: number
  /** Tells `run` that partitions were added. */
  #onAdded = (): void => {}

  constructor(client: ClusterClient, plans: readonly PartitionPlan[], options: FetchLoopOptions) {
    this.#client = client
    this.#options = options
    this.#states = plans.map(stateOf)
    this.#movedMs = client.nowMs()
    this.#backoff = new Backoff(client, FAILING_MS_MAX)
  }

  /** The next offset to read in each partition, in the order of the plans; then those that came later. */
  get positions(): ReadonlyArray<IdentifiedPartition & { readonly position: number }> {
    return this.#states
  }

  /** Resolves when all partitions reach their end, `take` stops the loop, or the signal aborts. */
  async run(): Promise<void> {
    const loops = new Map<number, Promise<void>>()
    const timer = this.#options.findsNewPartitions
      ? // The next check tries again, and the fetches report an outage.
        repeat(
          this.#client.io.clock,
          PARTITION_CHECK_MS,
          () => void this.#addNewPartitions().catch(() => {}),
        )
      : null
    try {
      while (!this.#isOver()) {
        await this.#findLeaders()
        for (const { leaderId } of this.#unfinished()) {
          if (leaderId === null || loops.has(leaderId)) continue
          const loop = this.#fetchFrom(leaderId).finally(() => loops.delete(leaderId))
          loops.set(leaderId, loop)
        }
        await this.#waitForChange(loops)
      }
    } finally {
      timer?.cancel()
      this.#isStopped = true
      await Promise.allSettled(loops.values())
    }
  }

  async #addNewPartitions(): Promise<void> {
    const names = new Set(this.#unfinished().map(({ topic }) => topic))
    const { topics } = await this.#client.metadata([...names])
    const byTopic = Map.groupBy(this.#unfinished(), ({ topic }) => topic)
    const added = topics.flatMap(({ name, topicId, partitions }) => {
      const known = byTopic.get(name ?? '') ?? []
      const [first] = known
      // A new topic of the same name is a matter for `onDeleted`.
      if (first === undefined || (first.topicId ?? topicId) !== topicId) return []
      return Array.from({ length: partitions.length - known.length }, (_, at) =>
        stateOf({ topic: first.topic, topicId, partition: known.length + at, from: 0, to: null }),
      )
    })
    if (added.length === 0) return
    this.#states = [...this.#states, ...added]
    this.#movedMs = this.#client.nowMs()
    this.#onAdded()
  }

  /** Waits until some loop has ended, partitions were added, or it is time to look for missing leaders again. */
  async #waitForChange(loops: ReadonlyMap<number, Promise<void>>): Promise<void> {
    const waits = [...loops.values()]
    const isMissing = this.#unfinished().some(({ leaderId }) => leaderId === null)
    if (isMissing) waits.push(this.#client.sleep(LEADER_RETRY_MS))
    if (waits.length === 0) return
    if (this.#options.findsNewPartitions) waits.push(new Promise((it) => (this.#onAdded = it)))
    await Promise.race(waits)
  }

  #isOver(): boolean {
    return this.#isStopped || this.#options.signal.aborted || this.#unfinished().length === 0
  }

  #unfinished(): readonly State[] {
    return this.#states.filter(
      ({ position, to, isDeleted }) => !isDeleted && (to === null || position < to),
    )
  }

  async #findLeaders(): Promise<void> {
    while (!this.#isOver()) {
      const lost = this.#unfinished().filter(({ leaderId }) => leaderId === null)
      if (lost.length === 0) return
      this.#tellWaits()
      if (lost.some(mayBeDeleted) && (await this.#handleDeletions(lost))) continue
      try {
        const topics = lost.map(({ topic }) => topic)
        const leaders = await findLeaderships(this.#client, topics)
        for (const state of lost) {
          const { leaderId = -1, leaderEpoch = -1 } = leaders.get(partitionName(state)) ?? {}
          state.leaderId = leaderId < 0 ? null : leaderId
          // Old metadata may name a former leader, whose shorter log would look as if it was cut.
          state.currentLeaderEpoch = Math.max(leaderEpoch, state.lastFetchedEpoch)
        }
        if (lost.every(({ leaderId }) => leaderId !== null)) return
      } catch (error) {
        await this.#retry(error)
        continue
      }
      if (lost.some(({ leaderId }) => leaderId !== null)) return
      if (!(await this.#backoff.wait())) checkError(errorCodes.LEADER_NOT_AVAILABLE, 'fetch')
    }
  }

  /** Returns true if a topic is missing, so that there is no leader to look for. */
  async #handleDeletions(lost: readonly State[]): Promise<boolean> {
    const deletions = await findDeletions(this.#client, lost).catch(async (error: unknown) => {
      await this.#retry(error)
      return []
    })
    const nowMs = this.#client.nowMs()
    for (const state of lost) {
      const isMissing = deletions.some(({ topic }) => topic === state.topic)
      state.missingMs = isMissing ? (state.missingMs ?? nowMs) : null
    }
    if (deletions.length === 0) return false
    const deletion = deletions.find(({ topic }) =>
      lost.some((it) => it.topic === topic && nowMs - (it.missingMs ?? nowMs) >= MISSING_MS_MAX),
    )
    if (deletion === undefined) await this.#client.sleep(MISSING_MS_MAX / 4)
    else await this.#replace(deletion)
    return true
  }

  async #replace(deletion: Deletion): Promise<void> {
    const { onDeleted } = this.#options
    if (onDeleted === undefined) throw deletionError(deletion)
    for (const state of this.#states) state.isDeleted ||= state.topic === deletion.topic
    const plans = await onDeleted(deletion)
    this.#states = [...this.#states, ...plans.map(stateOf)]
    this.#movedMs = this.#client.nowMs()
    this.#backoff.reset()
  }

  /** Fetches from one broker until it leads none of the unfinished partitions. */
  async #fetchFrom(nodeId: number): Promise<void> {
    while (!this.#isOver()) {
      const mine = this.#unfinished().filter(({ leaderId }) => leaderId === nodeId)
      if (mine.length === 0) return
      try {
        const node = await this.#client.node(nodeId)
        const { errorCode, partitions } = await (mine.every(hasId) ? fetchById : fetchOnce)(
          node,
          mine,
          this.#options.isolation,
        )
        checkError(errorCode, `fetch from node ${nodeId}`)
        const leadsAll = await this.#takeAll(partitions, mine, nodeId)
        // A leader has changed. Return to `run`, which looks it up.
        if (!leadsAll) return
        this.#backoff.reset()
        this.#tellWaits()
      } catch (error) {
        await this.#retry(error)
        for (const state of mine) state.leaderId = null
        return
      }
    }
  }

  #tellWaits(): void {
    if (this.#isOver() || this.#client.nowMs() - this.#movedMs < SILENCE_MS_MAX) return
    // A leader that refuses may have lost the whole topic, which the next lookups show.
    const isExplained = ({ refusedMs, missingMs }: State): boolean =>
      missingMs === null && this.#client.nowMs() - (refusedMs ?? -Infinity) >= SILENCE_MS_MAX
    const waiting = this.#unfinished().filter(isExplained)
    this.#options.onWait?.(waiting.map((it) => ({ ...it, cause: causeOf(it) })))
  }

  async #retry(error: unknown): Promise<void> {
    if (!isRetriable(error) || !(await this.#backoff.wait())) throw error
  }

  /** Returns false if a partition's leader must be looked up again. */
  async #takeAll(
    partitions: readonly FetchedPartition[],
    mine: readonly State[],
    nodeId: number,
  ): Promise<boolean> {
    const byName = new Map(mine.map((state) => [partitionName(state), state]))
    let leadsAll = true
    for (const fetched of partitions) {
      const { topic, partitionIndex: partition, errorCode } = fetched
      const state = byName.get(partitionName(topic, partition))
      if (state === undefined || state.isDeleted) continue
      state.refusedMs = isRetriableCode(errorCode)
        ? (state.refusedMs ?? this.#client.nowMs())
        : null
      if (errorCode === errorCodes.OFFSET_OUT_OF_RANGE) {
        // A leader also answers so if it no longer knows the epoch.
        if (state.lastFetchedEpoch < 0) await this.#moveToStart(state)
        state.lastFetchedEpoch = -1
      } else if (isRetriableCode(errorCode)) {
        state.leaderId = null
        leadsAll = false
        if (!(await this.#backoff.wait())) checkError(errorCode, `fetch ${partitionName(state)}`)
      } else {
        checkError(errorCode, `fetch ${partitionName(state)}`)
        if (fetched.divergingEpoch.endOffset >= 0) this.#rewind(state, fetched.divergingEpoch)
        else await this.#takePartition(fetched, state, nodeId)
      }
      if (this.#isOver()) break
    }
    return leadsAll
  }

  async #takePartition(fetched: FetchedPartition, state: State, nodeId: number): Promise<void> {
    const { to } = state
    if (state.lastFetchedEpoch < 0) state.lastFetchedEpoch = state.currentLeaderEpoch
    state.hasOpenTransaction =
      this.#options.isolation === 'read_committed' &&
      fetched.lastStableOffset < fetched.highWatermark
    for (const batch of batchesOf(fetched, state.position, nodeId)) {
      const isCut = to !== null && batch.offsetEnd > to
      const wanted = isCut
        ? { ...batch, records: batch.records.filter(({ offset }) => offset < to), offsetEnd: to }
        : batch
      const stoppedAt = wanted.records.length === 0 ? null : await this.#options.take(wanted)
      if (stoppedAt !== null) this.#isStopped = true
      state.position = stoppedAt ?? wanted.offsetEnd
      state.lastFetchedEpoch = batch.source.leaderEpoch
      this.#movedMs = this.#client.nowMs()
      // A partition that is refused at its end must neither slow down nor end the reading of others.
      this.#backoff.reset()
      if (this.#isOver() || isCut) return
    }
  }

  /** Goes back to where the leader's log has the same history, so that no new record is missed. */
  #rewind(state: State, { epoch, endOffset }: FetchedPartition['divergingEpoch']): void {
    state.lastFetchedEpoch = epoch
    if (endOffset >= state.position) return
    const name = partitionName(state)
    const loss = `the log was cut, and has lost offsets ${endOffset} to ${state.position - 1}`
    // The end that was asked for may never come again.
    if (state.to !== null) checkError(errorCodes.OFFSET_OUT_OF_RANGE, `fetch ${name}`, loss)
    this.#options.warn(`${name}: ${loss}; going on at offset ${endOffset}`)
    state.position = endOffset
  }

  /** Skips to the log start after retention or DeleteRecords has removed unread records. */
  async #moveToStart(state: State): Promise<void> {
    const starts = await listOffsets(this.#client, [state], START)
    const start = starts.get(partitionName(state)) ?? 0
    const name = partitionName(state)
    if (start <= state.position) {
      checkError(
        errorCodes.OFFSET_OUT_OF_RANGE,
        `fetch ${name} at offset ${state.position}`,
        `The offset lies behind the end of the log, which begins at ${start}.`,
      )
    }
    this.#options.warn(
      `${name}: offsets ${state.position} to ${start - 1} are gone; going on at offset ${start}`,
    )
    state.position = start
  }
}

function stateOf(plan: PartitionPlan): State {
  return {
    ...plan,
    position: plan.from,
    leaderId: null,
    currentLeaderEpoch: -1,
    lastFetchedEpoch: -1,
    hasOpenTransaction: false,
    refusedMs: null,
    missingMs: null,
    isDeleted: false,
  }
}

function hasId({ topicId = ZERO_UUID }: State): boolean {
  return topicId !== ZERO_UUID
}

function mayBeDeleted({ topicId }: State): boolean {
  return topicId !== undefined
}

function causeOf({ leaderId, hasOpenTransaction }: State): Wait['cause'] {
  if (leaderId === null) return 'no leader'
  return hasOpenTransaction ? 'open transaction' : 'end of log'
}
