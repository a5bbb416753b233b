/**
 * Moves delayed jobs towards the queue's main topic. Each partition of `NAME.delayed` is a delay
 * level, which holds its jobs for a fixed time (storage/delay-levels.ts). After that time a job
 * moves to a lower level, or to the main topic if it is due. The workers share the levels as an
 * ordinary consumer group, because in a share group a waiting job would be redelivered until it
 * reached the delivery limit. A mover commits its offset after it has written the jobs, so a crash
 * in between duplicates jobs and loses none.
 *
 * A new leader may have lost the end of a log, and reuses those offsets for new jobs. So a mover
 * stops at any leader change. The next mover starts from the committed offsets, which the
 * coordinator has rewound.
 *
 * A level may also hold clock probes: dummy records that are written to measure the skew of a
 * leader's clock (leader-clocks.ts). The mover drops them.
 */
import { partitionName } from '#foundation/base'
import { sleepUnlessAborted, Wakeup } from '#foundation/io'
import { errorCodes } from '#kafka/protocol'
import { checkError, KafkaError, isRetriable } from '#client'
import { committedOffsets, deleteRecords } from '#client/admin'
import { batchesOf, commitAsMember, fetchOnce, Membership, untilLogsChange } from '#client/consumer'
import type {
  AssignedPartition,
  Assignment,
  FetchedBatch,
  FetchedPartition,
} from '#client/consumer'
import { listStartAndEndOffsets } from '#client/offsets'
import type { Commit } from '#client/offsets'
import { settle } from '../admin/clear-marked.ts'
import { isEmptied } from '../state/emptying.ts'
import { nextCopyOf } from '../state/erasure.ts'
import type { SharedState } from '../state/shared-state.ts'
import { levelExitTimeMs, DELAY_LEVEL_COUNT, DELAY_PRECISION_MS } from '../storage/delay-levels.ts'
import { isClockProbe, decodeJob, formatPlace, waitMsOf, withPlace } from '../storage/job-record.ts'
import type { JobRecord } from '../storage/job-record.ts'
import { LeaderClocks } from './leader-clocks.ts'
import { reportDeadLetter, RetryTracker } from './loop-backoff.ts'
import type { WorkerContext } from './loop-backoff.ts'
import { ConsumedRecordDeleter } from './trimmer.ts'

/**
 * The backoff after a failed fetch. Also how often to poll the application's custom clock, if it
 * supplies one with the option `now`.
 */
const POLL_INTERVAL_MS = 2 * DELAY_PRECISION_MS
/** How often to read the system clock, which jumps when the machine resumes from sleep. */
const CLOCK_CHECK_MS = 5_000
/** Highwater reassigns a member's partitions this long after its connection has closed. */
const REBALANCE_TIMEOUT_MS = 2_000

interface MoverContext extends WorkerContext {
  readonly shared: SharedState
  /** Called with the jobs that have reached the main topic. */
  readonly onDue: (jobs: readonly JobRecord[]) => void
}

interface DelayedJob {
  readonly job: JobRecord
  readonly offset: number
  readonly leaderEpoch: number
  /** When the job must be moved out of its level, on this worker's wall clock. */
  readonly exitTimeMs: number
}

interface DelayLevel extends AssignedPartition {
  readonly leaderId: number
  readonly currentLeaderEpoch: number
  /** The log start offset when the mover started. */
  readonly start: number
  /** The fetched jobs that are still in the level. Nothing more is fetched until all have left. */
  bufferedJobs: readonly DelayedJob[]
  /** The offset to fetch next. */
  position: number
}

/**
 * Runs until the queue closes, or throws.
 *
 * @param hasCustomClock true if the application supplies its own clock with the option `now`.
 * Otherwise delays are measured by the partition leaders' clocks.
 */
export async function moveDelayedJobs(
  context: MoverContext,
  hasCustomClock: boolean,
): Promise<void> {
  const { store, stopping } = context
  const { client, layout, limits } = store
  const member = new Membership(client, 'consumer', {
    groupId: layout.delayed,
    topics: [layout.delayed],
    rebalanceMs: REBALANCE_TIMEOUT_MS,
    // A mover that has all levels can heartbeat rarely: revoking some is never urgent.
    heartbeatIntervalMsMin: (levelCount) =>
      Math.min(
        limits.heartbeatMsMax ?? 0,
        levelCount < DELAY_LEVEL_COUNT ? REBALANCE_TIMEOUT_MS : Infinity,
      ),
    warn: () => {},
  })
  const retries = new RetryTracker(context, `move the delayed jobs of queue '${layout.name}'`)
  try {
    while (!stopping.aborted) {
      try {
        const clocks = hasCustomClock ? null : new LeaderClocks(store)
        await new DelayMover(context, member, clocks).run()
      } catch (error) {
        // This throws if the membership has ended. Otherwise the next mover starts from the
        // committed offsets.
        member.acceptAssignment()
        // The log was truncated, or the topic recreated. The next mover resets its position.
        const isOutOfRange = error instanceof KafkaError && error.code === 'OFFSET_OUT_OF_RANGE'
        await sleepUnlessAborted(
          client.io.clock,
          isOutOfRange ? POLL_INTERVAL_MS : retries.onFailure(error),
          stopping,
        )
      }
    }
  } finally {
    await member.leave()
  }
}

class DelayMover {
  readonly #context: MoverContext
  readonly #member: Membership
  readonly #assignment: Assignment
  /** Null if the application supplies its own clock with the option `now`. */
  readonly #clocks: LeaderClocks | null
  readonly #wakeup: Wakeup

  constructor(context: MoverContext, member: Membership, clocks: LeaderClocks | null) {
    this.#context = context
    this.#member = member
    this.#assignment = member.acceptAssignment()
    this.#clocks = clocks
    this.#wakeup = new Wakeup(context.store.client.io.clock)
  }

  /**
   * Resolves when the assignment or a leader has changed, or the queue closes. The offsets of all
   * moved jobs are committed by then.
   */
  async run(): Promise<void> {
    const { stopping, shared } = this.#context
    const levels = await this.#findLevels()
    // Only one worker needs to delete the queue's consumed records: the owner of partition 0.
    const ownsFirstPartition = levels.some(({ partition }) => partition === 0)
    const trimmer = ownsFirstPartition ? new ConsumedRecordDeleter(this.#context) : null
    // `changedSignal` is aborted when a rebalance changes the assignment, or the membership fails.
    const signals = [stopping, this.#assignment.changedSignal]
    for (const signal of signals) signal.addEventListener('abort', this.#wakeup.wake)
    let { earlyMoves } = shared
    const onStateChange = (): void => {
      if (earlyMoves !== shared.earlyMoves) this.#wakeup.wake()
      earlyMoves = shared.earlyMoves
    }
    shared.listeners.add(onStateChange)
    try {
      while (!this.#mustStop) {
        await this.#move(levels)
        const empty = levels.filter(({ bufferedJobs }) => bufferedJobs.length === 0)
        const fetchSucceeded = await this.#fetch(empty)
        if (!fetchSucceeded && !(await this.#hasSameLeaders(levels))) return
        if (empty.some(({ bufferedJobs }) => bufferedJobs.length > 0)) continue
        if (fetchSucceeded) await this.#waitForWork(levels, empty)
        else await this.#wakeup.sleep(Math.min(this.#msUntilNextMove(levels), POLL_INTERVAL_MS))
      }
    } finally {
      for (const signal of signals) signal.removeEventListener('abort', this.#wakeup.wake)
      shared.listeners.delete(onStateChange)
      trimmer?.stop()
    }
    if (stopping.aborted) await this.#deleteMoved(levels)
  }

  /**
   * A jump of the system clock also stops the mover, because it invalidates the times that were
   * computed for the fetched jobs.
   */
  get #mustStop(): boolean {
    const hasJumped = this.#clocks?.hasLocalClockJumped === true
    return hasJumped || this.#assignment.changedSignal.aborted || this.#context.stopping.aborted
  }

  /** An erasure and `runNow` make jobs leave early. They enter the level for the rest of their delay. */
  #exitTimeMs(level: DelayLevel, job = level.bufferedJobs[0]): number {
    if (job === undefined) return Infinity
    const earlyEnd = this.#context.shared.earlyMoves[partitionName(level.topicId, level.partition)]
    return job.offset < (earlyEnd ?? 0) ? -Infinity : job.exitTimeMs
  }

  #msUntilNextMove(levels: readonly DelayLevel[]): number {
    const nextMs = Math.min(...levels.map((level) => this.#exitTimeMs(level)))
    return Math.max(0, nextMs - this.#context.store.client.io.clock.wallMs())
  }

  /**
   * Waits, without polling the brokers, until a job must be moved or an empty level may have new
   * records.
   */
  async #waitForWork(levels: readonly DelayLevel[], empty: readonly DelayLevel[]): Promise<void> {
    if (this.#msUntilNextMove(levels) === 0) return
    const waiting = new AbortController()
    let hasChanged = false
    void untilLogsChange(this.#context.store.client, empty, waiting.signal).then(() => {
      hasChanged = true
      this.#wakeup.wake()
    })
    try {
      for (;;) {
        const remainingMs = this.#msUntilNextMove(levels)
        if (remainingMs === 0 || hasChanged || this.#mustStop) return
        const checkMs = this.#clocks === null ? POLL_INTERVAL_MS : CLOCK_CHECK_MS
        await this.#wakeup.sleep(
          remainingMs === Infinity ? remainingMs : Math.min(remainingMs, checkMs),
        )
      }
    } finally {
      waiting.abort()
    }
  }

  /**
   * Deletes the records of the moved jobs at shutdown. The committed offsets of an empty group
   * expire after a week, and a later worker would then move any remaining records a second time.
   */
  async #deleteMoved(levels: readonly DelayLevel[]): Promise<void> {
    const deletions = levels
      .filter((level) => firstUnmovedOffset(level) > level.start)
      .map((level) => ({ ...level, newStart: firstUnmovedOffset(level) }))
    if (deletions.length === 0 || !(await this.#hasSameLeaders(levels))) return
    await deleteRecords(this.#context.store.client, deletions)
  }

  async #findLevels(): Promise<DelayLevel[]> {
    const { client, layout } = this.#context.store
    const { partitions } = this.#assignment
    if (partitions.length === 0) return []
    // Read the leaders first, so that the committed offsets are no older than these leader epochs.
    const leaders = await this.#findLeaders()
    const commits = await committedOffsets(client, layout.delayed, partitions)
    // Skip leaderless levels, so that they do not block the others. An election restarts the mover.
    const withLeader = partitions.filter(({ partition }) => leaders.get(partition)?.leaderId !== -1)
    const startAndEndOffsets = await listStartAndEndOffsets(client, withLeader)
    return partitions.map((assigned) => {
      const { topic, partition } = assigned
      const { start = 0, end = 0 } = startAndEndOffsets.get(partitionName(topic, partition)) ?? {}
      const offset = commits.find((it) => it.partition === partition)?.offset ?? start
      // A committed offset beyond the log end means that the log has since lost records.
      const position = offset > end ? start : Math.max(offset, start)
      const { leaderId = -1, leaderEpoch: currentLeaderEpoch = -1 } = leaders.get(partition) ?? {}
      return { ...assigned, leaderId, currentLeaderEpoch, start, bufferedJobs: [], position }
    })
  }

  /** Returns each partition's leader. Throws if the topic was recreated since the assignment. */
  async #findLeaders(): Promise<Map<number, { leaderId: number; leaderEpoch: number }>> {
    const { client, layout } = this.#context.store
    const action = `use topic '${layout.delayed}'`
    const { topics } = await client.metadata([layout.delayed])
    const { errorCode = -1, topicId, partitions = [] } = topics[0] ?? {}
    checkError(errorCode, action)
    if (this.#assignment.partitions.some((it) => it.topicId !== topicId)) {
      this.#member.heartbeatNow()
      throw new KafkaError(errorCodes.UNKNOWN_TOPIC_ID, action)
    }
    return new Map(partitions.map((it) => [it.partitionIndex, it]))
  }

  /**
   * False once a level has had a leader election. Its log may then have been truncated, so that
   * fetching from the old position would skip new jobs.
   */
  async #hasSameLeaders(levels: readonly DelayLevel[]): Promise<boolean> {
    const leaders = await this.#findLeaders()
    return levels.every(({ partition, leaderId, currentLeaderEpoch }) => {
      const leader = leaders.get(partition)
      return leader?.leaderId === leaderId && leader.leaderEpoch === currentLeaderEpoch
    })
  }

  async #move(levels: readonly DelayLevel[]): Promise<void> {
    const { store, shared } = this.#context
    const { client, layout } = store
    const nowMs = client.io.clock.wallMs()
    const moving = levels.filter((level) => this.#exitTimeMs(level) <= nowMs)
    if (moving.length === 0) return
    const commits: Commit[] = []
    const due: JobRecord[] = []
    const emptied: JobRecord[] = []
    const writes = moving.flatMap((level) => {
      const firstStayingIndex = level.bufferedJobs.findIndex(
        (it) => this.#exitTimeMs(level, it) > nowMs,
      )
      const count = firstStayingIndex < 0 ? level.bufferedJobs.length : firstStayingIndex
      const leaving = level.bufferedJobs.slice(0, count)
      level.bufferedJobs = level.bufferedJobs.slice(count)
      const leaderEpoch = leaving.at(-1)?.leaderEpoch ?? -1
      commits.push({ ...level, offset: firstUnmovedOffset(level), leaderEpoch })
      return leaving
        .filter(({ job }) => !isClockProbe(job))
        .map(({ job }) => (isDueNow(shared, job) ? { ...job, dueMs: 0 } : job))
        .map(async (job) => {
          if (isEmptied(shared.current, job)) return void emptied.push(job)
          if (job.dueMs <= client.io.clock.wallMs()) due.push({ ...job, dueMs: 0 })
          const failure = await store.requeue(nextCopyOf(shared.current, job))
          if (failure !== null) reportDeadLetter(this.#context, job, failure)
        })
    })
    await Promise.all(writes)
    if (due.length > 0) this.#context.onDue(due)
    await settle(shared, emptied)
    // `lost` is aborted when the coordinator has removed this member from the group.
    await commitAsMember(client, this.#member, layout.delayed, commits, this.#assignment.lost)
  }

  /**
   * Fetches the next jobs of the empty levels, without waiting. False if a leader's fetch failed.
   */
  async #fetch(empty: readonly DelayLevel[]): Promise<boolean> {
    const { client, limits } = this.#context.store
    const byLeader = Map.groupBy(empty, ({ leaderId }) => leaderId)
    const fetches = Array.from(byLeader, async ([leaderId, leaderLevels]) => {
      try {
        const node = await client.node(leaderId)
        const fetched = await fetchOnce(
          node,
          leaderLevels,
          'read_uncommitted',
          limits.jobBytesMax,
          0,
        )
        checkError(fetched.errorCode, `fetch from node ${leaderId}`)
        for (const partition of fetched.partitions)
          await this.#bufferFetchedJobs(leaderLevels, partition)
        return true
      } catch (error) {
        if (!isRetriable(error)) throw error
        // Do not throw, so that the levels of the other leaders keep moving.
        return false
      }
    })
    return (await Promise.all(fetches)).every(Boolean)
  }

  async #bufferFetchedJobs(
    levels: readonly DelayLevel[],
    fetched: FetchedPartition,
  ): Promise<void> {
    const level = levels.find(({ partition }) => partition === fetched.partitionIndex)
    if (level === undefined) return
    checkError(fetched.errorCode, `fetch ${partitionName(level)}`)
    const batches = [...batchesOf(fetched, level.position, level.leaderId)]
    const needsClock = batches.some(
      ({ source, records }) =>
        source.timestampType === 'logappend' &&
        records.some((it) => !isClockProbe(decodeJob(it, ''))),
    )
    const skewMs = needsClock ? ((await this.#clocks?.measureSkewMs(level.leaderId)) ?? null) : null
    const nowMs = this.#context.store.client.io.clock.wallMs()
    level.position = Math.max(level.position, batches.at(-1)?.offsetEnd ?? 0)
    level.bufferedJobs = batches.flatMap((batch) => delayedJobsOf(level, batch, nowMs, skewMs))
  }
}

/**
 * Converts the times of a batch's jobs to this worker's clock.
 *
 * @param skewMs how far the leader's clock is ahead of this worker's; null to use the producer's
 * times
 */
function delayedJobsOf(
  { topicId }: DelayLevel,
  { records, source }: FetchedBatch,
  nowMs: number,
  skewMs: number | null,
): DelayedJob[] {
  const { partition: level, leaderEpoch, timestampType } = source
  const usesLeaderClock = skewMs !== null && timestampType === 'logappend'
  const partition = partitionName(topicId, level)
  return records.map((record) => {
    const { offset, timestampMs } = record
    const job = decodeJob(record, partitionName(source))
    if (isClockProbe(job)) return { job, offset, leaderEpoch, exitTimeMs: -Infinity }
    // Highwater 0.2 stored no `wait` header.
    const waitMs = waitMsOf(record)
    const writtenMs = waitMs === null ? timestampMs : job.dueMs - waitMs
    // Clamp a timestamp in the future, which would block the jobs behind this one.
    const enteredMs = Math.min(usesLeaderClock ? timestampMs - skewMs : writtenMs, nowMs)
    const dueMs = usesLeaderClock && waitMs !== null ? enteredMs + waitMs : job.dueMs
    return {
      job: withPlace({ ...job, dueMs }, { partition, leaderEpoch, offset }),
      offset,
      leaderEpoch,
      exitTimeMs: levelExitTimeMs(level, enteredMs, dueMs),
    }
  })
}

function isDueNow({ dueNow }: SharedState, { place }: JobRecord): boolean {
  return dueNow.size > 0 && place !== undefined && dueNow.has(formatPlace(place))
}

function firstUnmovedOffset({ bufferedJobs, position }: DelayLevel): number {
  return bufferedJobs[0]?.offset ?? position
}
