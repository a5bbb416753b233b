/**
 * Removes a queue's finished, cancelled and deleted jobs from the brokers' disks. A log can only
 * delete records from its start, so the waiting jobs are first copied to the end. A worker without
 * a handler copies them, and follows the same rules as any worker, so an interruption loses no job.
 */
import { partitionName } from '#foundation/base'
import { within } from '#foundation/io'
import { checkError, withRetries } from '#client'
import type { ClusterClient } from '#client'
import { checkTopicPermissions, deletesRecords, eraseTopics, trim } from '#client/admin'
import type { Cut } from '#client/admin'
import { listStartAndEndOffsets, partitionsOf } from '#client/offsets'
import type { EraseOptions } from '../api.ts'
import { QueueError } from '../errors.ts'
import { isEmptied, lastMarksOf } from '../state/emptying.ts'
import { isErasable } from '../state/erasure.ts'
import { discardKey } from '../state/machine.ts'
import type { SharedState } from '../state/shared-state.ts'
import { findBacklogs, readJobs } from '../storage/backlog.ts'
import type { Backlog, JobState, StoredJob } from '../storage/backlog.ts'
import { JobHistory } from '../storage/history.ts'
import type { JobRecord } from '../storage/job-record.ts'
import type { JobStore } from '../storage/job-store.ts'
import { CopiedRanges } from '../worker/copied-ranges.ts'
import { Worker } from '../worker/worker.ts'
import type { WorkerOptions } from '../worker/worker.ts'
import { countUnsettled, deleteMarkedRecords, settleMarkedJobs } from './clear-marked.ts'

const WAIT_MS = 30_000
const POLL_MS = 500
/** A worker that had not yet seen a cancellation may copy that job whole once more. */
const ROUNDS_MAX = 3
const COPIES_AT_ONCE = 200

interface ErasureContext {
  readonly store: JobStore
  readonly shared: SharedState
  readonly queue: WorkerOptions<unknown>['queue']
  readonly report: (error: QueueError) => void
  readonly isClosing?: () => boolean
}

/** Throws QueueError and the client's errors. */
export function eraseQueue(context: ErasureContext, options: EraseOptions): Promise<void> {
  return new QueueErasure(context, options).run()
}

class QueueErasure {
  readonly #context: ErasureContext
  readonly #options: EraseOptions
  readonly #client: ClusterClient
  /** The jobs that the first search has found. Later cancellations must not prolong the call. */
  readonly #sought = new Set<string>()

  constructor(context: ErasureContext, options: EraseOptions) {
    this.#context = context
    this.#options = options
    this.#client = context.store.client.patient
  }

  async run(): Promise<void> {
    const { shared } = this.#context
    const { name, delayed, dead, state } = shared.layout
    const client = this.#client
    const history = await withRetries(client, () => this.#planHistory())
    if (!(await withRetries(client, () => shared.refresh())))
      throw this.#error(
        'NOT_ALLOWED',
        `that needs the permissions on '${state}' and '${state}.meta'`,
      )
    await shared.needRows(`erase queue '${name}'`)
    const hasState = shared.current !== null
    const topics = [name, delayed, dead, ...history.map(({ topic }) => topic)]
    const stateTopics = hasState ? [state, `${state}.meta`] : []
    await checkTopicPermissions(
      client,
      'delete its records',
      [...new Set(topics), ...stateTopics],
      ['DELETE'],
    )
    if (lastMarksOf(shared.current).length > 0) {
      await withRetries(client, async () => {
        if (countUnsettled(shared.current) > 0) await settleMarkedJobs(client, shared)
        await deleteMarkedRecords(client, shared)
      })
    }
    const cuts = [...(await this.#clearTopics(hasState)), ...history]
    await withRetries(client, async () => {
      for (const { errorCode, topic } of await trim(client, cuts))
        checkError(errorCode, `delete records of topic '${topic}'`)
    })
    await eraseTopics(client, topics)
    if (hasState) await shared.erase()
  }

  async #planHistory(): Promise<Cut[]> {
    const { layout } = this.#context.store
    if (!(await new JobHistory(this.#client, layout).exists())) return []
    const partitions = await partitionsOf(this.#client, [layout.history], null)
    const ends = await listStartAndEndOffsets(this.#client, partitions)
    const cuts = partitions.map((it) => {
      const { start = 0, end = 0 } = ends.get(partitionName(it)) ?? {}
      return { ...it, start, end, newStart: end }
    })
    if (this.#options.force === true || !cuts.some(deletesRecords)) return cuts
    const reason = `its history holds the ids, results and errors of jobs. With force, the whole history is deleted`
    throw this.#error('REFUSED', reason)
  }

  /** Brings both groups past all that must go. Returns what may be deleted then. */
  async #clearTopics(hasState: boolean): Promise<Cut[]> {
    for (let round = 0; round <= ROUNDS_MAX; round++) {
      const backlogs: Backlog[] = []
      const goals: Backlog[] = []
      // In this order, a job that becomes due meanwhile is not missed.
      for (const list of ['delayed', 'waiting'] as const) {
        for (const backlog of await this.#backlogs(list)) {
          // Finished jobs may lie anywhere between those that run.
          const copiesAll = list === 'waiting' && round === 0
          const { erasableEnd = 0, tooLarge } =
            hasState || copiesAll ? await this.#search(backlog, hasState, round === 0) : {}
          const to = copiesAll ? backlog.to : erasableEnd
          if (tooLarge !== undefined && tooLarge.offset < to)
            throw this.#tooLargeError(tooLarge.job)
          if (to > backlog.unfinishedFrom) goals.push({ ...backlog, to })
          backlogs.push(backlog)
        }
      }
      if (goals.length === 0) return this.#confirm(backlogs)
      if (round < ROUNDS_MAX) await this.#reach(goals)
    }
    throw this.#error(
      'UNAVAILABLE',
      'a worker keeps copying cancelled jobs. It may lack the permissions on the shared state',
    )
  }

  /** Finds the end of the jobs that must go, and the first waiting job that cannot be copied. */
  async #search(backlog: Backlog, hasState: boolean, isFirstSearch: boolean) {
    const { store, shared } = this.#context
    const found: { erasableEnd?: number; tooLarge?: StoredJob } = {}
    for await (const page of readJobs(this.#client, [
      { ...backlog, from: backlog.unfinishedFrom },
    ])) {
      for (const stored of page) {
        const { job, offset } = stored
        if (hasState && (isErasable(shared.loaded, job) || isEmptied(shared.loaded, job))) {
          if (isFirstSearch) this.#sought.add(discardKey(job))
          if (this.#sought.has(discardKey(job))) found.erasableEnd = offset + 1
        } else if (offset >= backlog.from && !store.canRequeue(job)) found.tooLarge ??= stored
      }
    }
    return found
  }

  /** After a log has lost its end, a group's offset is too high for a moment. So read it twice. */
  async #confirm(backlogs: readonly Backlog[]): Promise<Cut[]> {
    const now = await this.#poll(backlogs)
    return backlogs.map(({ topic, partition, start, to, unfinishedFrom }, index) => {
      if ((now[index]?.unfinishedFrom ?? 0) < unfinishedFrom || unfinishedFrom > to)
        throw this.#error('UNAVAILABLE', `the position in topic '${topic}' has moved back`)
      return { topic, partition, start, end: to, newStart: unfinishedFrom }
    })
  }

  /** Resolves when the groups have passed the `to` of each goal. */
  async #reach(goals: readonly Backlog[]): Promise<void> {
    const { shared } = this.#context
    const { waitMs = WAIT_MS } = this.#options
    const client = this.#client
    const isDelayed = ({ topic }: Backlog): boolean => topic === shared.layout.delayed
    const ranges = new CopiedRanges(
      goals.filter((it) => !isDelayed(it)).map((it) => ({ ...it, topicId: it.topicUuid })),
    )
    let worker: Worker<unknown> | null = null
    let progress = { leftCount: Infinity, atMs: 0 }
    try {
      for (let left = goals; ; worker ??= this.#startWorker(ranges)) {
        // Ask each time, because a worker that starts from a snapshot has missed the last request.
        const levels = left
          .filter(isDelayed)
          .map((it) => [partitionName(it.topicUuid, it.partition), it.to])
        if (levels.length > 0)
          await shared.commitIfMachineOpen('requestEarlyMoves', {
            earlyMoves: Object.fromEntries(levels),
          })
        const now = await this.#poll(left)
        for (const it of now) if (!isDelayed(it)) ranges.reach(it.partition, it.from)
        left = now.filter((it) => it.unfinishedFrom < it.to)
        const [first] = left
        if (first === undefined) return
        const leftCount = left.reduce(
          (sum, it) => sum + 2 * it.to - it.unfinishedFrom - Math.min(it.from, it.to),
          0,
        )
        if (leftCount < progress.leftCount) progress = { leftCount, atMs: client.nowMs() }
        if (client.nowMs() - progress.atMs <= waitMs) continue
        const job = `the job at offset ${first.unfinishedFrom} of ${partitionName(first)}`
        const cause = isDelayed(first)
          ? 'A worker may lack the permissions on the shared state'
          : 'It may still be running'
        throw this.#error('UNAVAILABLE', `${job} has not moved for ${waitMs} ms. ${cause}`)
      }
    } finally {
      await worker?.stop()
      if (worker !== null) await within(client.io.clock, client.timeoutMs, worker.stopped)
    }
  }

  #startWorker(copies: CopiedRanges): Worker<unknown> {
    const { store, shared, report, queue } = this.#context
    const unused = (): never => {
      throw new Error('The worker of an erasure runs no job')
    }
    return new Worker<unknown>(store, shared, report, {
      copies,
      queue,
      concurrency: COPIES_AT_ONCE,
      handler: unused,
      codec: { encode: unused, decode: unused },
      attempts: Infinity,
      pauseMs: 0,
      timeoutMs: 0,
      rateLimit: undefined,
      history: null,
    })
  }

  /** Waits a moment, and returns the same ranges with their groups' new offsets. */
  async #poll(ranges: readonly Backlog[]): Promise<Backlog[]> {
    await this.#client.sleep(POLL_MS)
    if (this.#context.isClosing?.()) throw this.#error('CLOSED', 'it is closed')
    const all = [...(await this.#backlogs('delayed')), ...(await this.#backlogs('waiting'))]
    return ranges.map(({ topicUuid, partition, to }) => {
      const now = all.find((it) => it.topicUuid === topicUuid && it.partition === partition)
      if (now === undefined) throw this.#error('UNAVAILABLE', 'it was deleted meanwhile')
      return { ...now, to }
    })
  }

  #backlogs(list: JobState): Promise<Backlog[]> {
    const client = this.#client
    return withRetries(client, () => findBacklogs(client, this.#context.store.layout, list))
  }

  #tooLargeError({ id }: JobRecord): QueueError {
    const reason = `job ${id} is too large to be copied. ${this.#context.store.sizeAdvice}. Or let the job finish, or cancel it`
    return this.#error('TOO_LARGE', reason, { jobId: id })
  }

  #error(code: QueueError['code'], reason: string, details?: { jobId: string }): QueueError {
    return new QueueError(
      code,
      `Cannot erase queue '${this.#context.store.layout.name}': ${reason}`,
      details,
    )
  }
}
