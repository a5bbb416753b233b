/**
 * Cancels jobs by id. A job is found by its row in the shared state or, if it has no row, by one
 * scan of the topics. A job has several "copies" (records) if it was written again, for example
 * when it became due and was promoted to the main topic.
 */
import { slices } from '#foundation/base'
import type { ClusterClient } from '#client'
import { findGroup } from '#client/admin'
import { QueueError } from '../errors.ts'
import { isEmptied, lastMarksOf } from '../state/emptying.ts'
import { toJobRef } from '../state/machine.ts'
import type { JobRef } from '../state/machine.ts'
import { ERASER_ID_PREFIX } from '../state/members.ts'
import { isDiscarded, isOpen, mayLackRow, rowOfId, rowOfJob } from '../state/rows.ts'
import type { SharedState } from '../state/shared-state.ts'
import { uncounted } from '../state/stored.ts'
import type { Mark } from '../state/stored.ts'
import { findBacklogs, readJobs } from '../storage/backlog.ts'
import type { Backlog, JobState, StoredJob } from '../storage/backlog.ts'
import { isGeneratedId } from '../storage/job-record.ts'
import type { JobRecord } from '../storage/job-record.ts'
import { withMarkedEnds } from '../storage/marked-ends.ts'
import { fetchShareState } from '../storage/share-state.ts'
import { proveAcquiredEnds, unprovenOf } from './acquired-ends.ts'
import {
  findCopiesWithoutRow,
  hasRowForEachRecord,
  SHORT_SCAN_RECORDS,
  sizeOf,
} from './jobs-without-rows.ts'

/**
 * How long to wait until every worker has confirmed that it now checks the shared state before each
 * job (state/gate.ts). Longer than the session timeout, so that a dead worker leaves the group
 * first.
 */
const WORKER_REGISTRATION_TIMEOUT_MS = 60_000
const WORKER_REGISTRATION_POLL_MS = 250
/** How long a worker may take to finish a delayed or released record after it has copied it. */
const PROMOTION_COMMIT_DELAY_MS = 1_000
/** How long to wait for an erasure's copies. Longer than the session timeout too. */
const ERASURE_TIMEOUT_MS = 60_000
const ERASURE_POLL_MS = 500
const COMMITS_AT_ONCE = 1_000

type Ids = ReadonlySet<string>

export class Canceller {
  /** The ids whose jobs are cancelled, also if {@link cancel} has failed for others. */
  readonly cancelled = new Set<string>()
  readonly #client: ClusterClient
  readonly #sharedState: SharedState
  readonly #token: number | null | undefined

  /** @param token that of a job's claim, or null for a job without a claim. Other jobs with the same id then stay */
  constructor(client: ClusterClient, sharedState: SharedState, token?: number | null) {
    this.#client = client
    this.#sharedState = sharedState
    this.#token = token
  }

  /** Refresh the state first. Throws QueueError and the client's errors. */
  async cancel(ids: Ids): Promise<void> {
    const [client, shared] = [this.#client, this.#sharedState]
    await shared.needRows(this.#action)
    let left = this.#withoutOpenRow(ids)
    if (left.length === 0) return this.#cancelOnce(ids)
    // To a scan, a job that an erasure has acquired looks as if it runs, until its copy is stored.
    let before = await this.#describeGroup()
    let deadlineMs: number | undefined
    for (let wanted = ids; ; wanted = new Set(left)) {
      await this.#cancelOnce(wanted)
      left = left.filter((id) => !this.cancelled.has(id))
      if (left.length === 0) return
      const after = await this.#describeGroup()
      // An erasure that has come and gone meanwhile has changed the epoch. But so does any worker.
      const hasChanged = wanted === ids && after.epoch !== before.epoch
      if (!before.hasEraser && !after.hasEraser && !hasChanged) return
      if (after.hasEraser) left = await this.#withUnfinishedRecord(new Set(left))
      if (left.length === 0) return
      deadlineMs ??= client.nowMs() + ERASURE_TIMEOUT_MS
      for (before = after; before.hasEraser; before = await this.#describeGroup()) {
        const message = `Cannot ${this.#action}: an erasure is copying its jobs, and this may be one of them. Call it again when that has ended`
        if (client.nowMs() >= deadlineMs) throw new QueueError('UNAVAILABLE', message)
        await client.sleep(ERASURE_POLL_MS)
      }
    }
  }

  /** The ids that may have a job of which only the topics know. */
  #withoutOpenRow(ids: Ids): string[] {
    const state = this.#sharedState.current
    return [...ids].filter((id) => {
      const found = state && !mayLackRow(state, id) ? rowOfId(state, id) : null
      return found === null || !isOpen(found.row)
    })
  }

  /** The ids of jobs that an erasure may hold, or may get next. */
  async #withUnfinishedRecord(ids: Ids): Promise<string[]> {
    const shared = this.#sharedState
    const backlogs = await findBacklogs(this.#client, shared.layout, 'waiting')
    const ranges = backlogs.map((it) => ({ ...it, from: it.unfinishedFrom }))
    const copies = (await this.#findCopies(ids, ranges)).filter(({ job }) => {
      const status = (shared.current && rowOfJob(shared.current, job))?.row.status ?? 'waiting'
      return status === 'waiting' && !this.#isDiscarded(job)
    })
    return [...idsOf(copies)]
  }

  async #describeGroup(): Promise<{ epoch: number | null; hasEraser: boolean }> {
    const { groupEpoch = null, members = [] } =
      (await findGroup(this.#client, this.#sharedState.layout.name)) ?? {}
    const hasEraser = members.some(({ memberId }) => memberId.startsWith(ERASER_ID_PREFIX))
    return { epoch: groupEpoch, hasEraser }
  }

  async #cancelOnce(ids: Ids): Promise<void> {
    const shared = this.#sharedState
    const found =
      shared.current === null || this.#mayLackRow(ids)
        ? await this.#findUnstartedCopies(ids)
        : await this.#findCopiesWithoutRow(ids)
    const copies = found.filter(({ job }) => this.#isMeant(job.claim?.token))
    const withRow = copies.filter(({ job }) => job.claim !== null)
    const others = copies.filter(({ job }) => job.claim === null)
    if (shared.current === null) {
      if (withRow.length === 0) return this.#cancelCopies(others)
      // Their `add` has yet to record them, or has failed.
      await shared.load()
    }
    // An id may have jobs of both kinds, and then both steps must succeed.
    const [otherIds, halfDone] = [idsOf(others), new Set<string>()]
    await this.#cancelRows(ids, withRow, (id) =>
      (otherIds.has(id) ? halfDone : this.cancelled).add(id),
    )
    await this.#cancelCopies(others)
    for (const id of halfDone) this.cancelled.add(id)
  }

  #mayLackRow(ids: Ids): boolean {
    const state = this.#sharedState.loaded
    return [...ids].some((id) => mayLackRow(state, id))
  }

  #isMeant(token: number | undefined): boolean {
    return this.#token === undefined || this.#token === (token ?? null)
  }

  get #action(): string {
    return `cancel a job of queue '${this.#sharedState.layout.name}'`
  }

  async #cancelRows(
    ids: Ids,
    copies: readonly StoredJob[],
    onCancelled: (id: string) => void,
  ): Promise<void> {
    const shared = this.#sharedState
    await shared.recordStored(copies.map(({ job }) => job))
    const [state, copiesById] = [shared.loaded, byId(copies)]
    const waiting = [...ids].flatMap((id) => {
      const ofCopies = (copiesById.get(id) ?? []).map(({ job }) => rowOfJob(state, job))
      const jobs = [rowOfId(state, id), ...ofCopies].flatMap((it) =>
        it?.row.status === 'waiting' && this.#isMeant(it.row.token)
          ? [{ key: it.key, token: it.row.token }]
          : [],
      )
      return jobs.length === 0 ? [] : { id, jobs }
    })
    if (waiting.length === 0) return
    await this.#awaitWorkers()
    const nowMs = this.#client.io.clock.wallMs()
    return commitEach(
      waiting,
      ({ jobs }) => shared.commitOnce('cancel', { jobs, nowMs }),
      onCancelled,
    )
  }

  /** For jobs without a claim. It blocks them, and then finds out whether that was in time. */
  async #cancelCopies(allCopies: readonly StoredJob[]): Promise<void> {
    const [client, shared] = [this.#client, this.#sharedState]
    const copies = allCopies.filter(({ job }) => !this.#isDiscarded(job))
    if (copies.length === 0) return
    if (!shared.current?.checksAllJobs) await shared.commit('checkAllJobs', undefined)
    const checkingSinceMs = client.nowMs()
    await this.#awaitWorkers()
    for (const jobs of slices(refsOf(copies), COMMITS_AT_ONCE))
      await shared.commit('beginCancel', { jobs, nowMs: client.io.clock.wallMs() })
    const unproven: StoredJob[] = []
    const waitingIds = await this.#findStillWaiting(copies, async (some) => {
      for (const it of await proveAcquiredEnds(client, shared, some, checkingSinceMs))
        unproven.push(it)
    })
    const unknownIds = new Set([...idsOf(unproven)].filter((id) => waitingIds.delete(id)))
    // A `cancelAll` may have come meanwhile, and then no worker will receive these records.
    const toRef = ({ job }: StoredJob): JobRef =>
      isEmptied(shared.current, job) ? uncounted(job) : toJobRef(job)
    await commitEach(
      Array.from(byId(copies), ([id, own]) => ({ id, own })),
      ({ id, own }) =>
        shared.commit('endCancel', {
          jobs: own.map(toRef),
          duplicates: [],
          isWaiting: waitingIds.has(id),
        }),
      (id) => this.cancelled.add(id),
    )
    if (unknownIds.isSubsetOf(this.cancelled)) return
    const message = `Cannot ${this.#action}: jobs have finished before an older one, and this may be one of them. Call it again when a worker has taken another job or finished the oldest, or grant CLUSTER_ACTION on the cluster`
    throw new QueueError('UNAVAILABLE', message)
  }

  #awaitWorkers(): Promise<void> {
    return awaitWorkerRegistration(this.#client, this.#sharedState, this.#action)
  }

  async #findCopiesWithoutRow(ids: Ids): Promise<StoredJob[]> {
    const [client, shared] = [this.#client, this.#sharedState]
    const delayed = await this.#findUnacquiredRanges('delayed')
    const ranges = [...delayed, ...(await findUnacquiredRanges(client, shared, 'waiting', false))]
    if (sizeOf(ranges) <= SHORT_SCAN_RECORDS) return this.#findUnstartedCopies(ids, delayed)
    const copies: StoredJob[][] = []
    if (!(await hasRowForEachRecord(client, shared, ranges))) {
      for (const list of ['delayed', 'waiting'] as const) {
        const exact = await this.#findUnacquiredRanges(list)
        if (list === 'waiting') copies.push(await this.#findReleasedCopies(ids, exact))
        for (const range of exact)
          copies.push(await findCopiesWithoutRow(client, shared.loaded, ids, range))
      }
    }
    // A worker may have given a second job of an id its row meanwhile.
    return this.#mayLackRow(ids) ? this.#findUnstartedCopies(ids) : copies.flat()
  }

  #findUnacquiredRanges(list: JobState): Promise<Backlog[]> {
    return findUnacquiredRanges(this.#client, this.#sharedState, list)
  }

  #isDiscarded(job: JobRecord): boolean {
    const state = this.#sharedState.current
    return state !== null && (isDiscarded(state, job) || isEmptied(state, job))
  }

  /** Searches the delayed jobs first, so that a job which becomes due meanwhile is not missed. */
  async #findUnstartedCopies(ids: Ids, delayedRanges?: readonly Backlog[]): Promise<StoredJob[]> {
    delayedRanges ??= await this.#findUnacquiredRanges('delayed')
    const delayed = await this.#findCopies(ids, delayedRanges)
    const waiting = await this.#findUnacquiredRanges('waiting')
    return [
      ...delayed,
      ...(await this.#findReleasedCopies(ids, waiting)),
      ...(await this.#findCopies(ids, waiting)),
    ]
  }

  /**
   * The records that a worker or an erasure held when it died. They wait again, though among acquired
   * ones. A worker never runs such a record, but copies it.
   */
  async #findReleasedCopies(allIds: Ids, backlogs: readonly Backlog[]): Promise<StoredJob[]> {
    const ids = new Set(this.#withoutOpenRow(allIds))
    if (ids.size === 0) return []
    const [client, shared] = [this.#client, this.#sharedState]
    const ranges = backlogs.map(async (backlog) => {
      const { unfinishedFrom, from } = backlog
      const state =
        from > unfinishedFrom ? await fetchShareState(client, shared.layout.name, backlog) : null
      return (state?.released ?? []).map((it) => ({
        ...backlog,
        from: Math.max(it.from, unfinishedFrom),
        to: Math.min(it.to, from, backlog.to),
      }))
    })
    const copies = await this.#findCopies(ids, (await Promise.all(ranges)).flat())
    return copies.filter(({ job }) => !isEmptied(shared.current, job))
  }

  /** The ids of those copies whose jobs have not started. */
  async #findStillWaiting(
    copies: readonly StoredJob[],
    prove: (copies: readonly StoredJob[]) => Promise<void>,
  ): Promise<Set<string>> {
    await prove(copies)
    const idsIn = (ranges: readonly Backlog[]): Set<string> => {
      const froms = new Map(ranges.map((it) => [it.partitionLabel, it.from]))
      return idsOf(copies.filter((it) => it.offset >= (froms.get(it.partitionLabel) ?? Infinity)))
    }
    const [delayed, waiting] = [
      await this.#findUnacquiredRanges('delayed'),
      await this.#findUnacquiredRanges('waiting'),
    ]
    const found = idsIn(waiting)
    // A delayed copy remains unconsumed until its promotion is complete, and a worker may already
    // have received the promoted copy. So search the delivered ranges for the job too.
    const deliveredRanges = waiting.map((it) => ({
      ...it,
      from: it.start,
      to: Math.min(it.from, it.to),
    }))
    const delayedIds = new Set([...idsIn(delayed)].filter((id) => !found.has(id)))
    const deliveredIds = idsOf(await this.#findCopies(delayedIds, deliveredRanges))
    for (const id of delayedIds) if (!deliveredIds.has(id)) found.add(id)
    const doubtful = copies.filter(({ job }) => !found.has(job.id))
    if (doubtful.length === 0) return found
    await this.#client.sleep(PROMOTION_COMMIT_DELAY_MS)
    let moved = await this.#findUnstartedCopies(idsOf(doubtful))
    if (unprovenOf(this.#sharedState, moved).length > 0) {
      await prove(moved)
      moved = await this.#findUnstartedCopies(idsOf(moved))
    }
    for (const { job } of moved) if (job.claim === null) found.add(job.id)
    return found
  }

  /** Without their contents. */
  async #findCopies(ids: Ids, backlogs: readonly Backlog[]): Promise<StoredJob[]> {
    const copies: StoredJob[] = []
    if (ids.size === 0) return copies
    for await (const page of readJobs(this.#client, backlogs)) {
      for (const it of page.filter(({ job }) => ids.has(job.id)))
        copies.push({ ...it, job: { ...it.job, key: null, value: null, headers: [] } })
    }
    return copies
  }
}

/** True if no row tells what has become of the id's jobs. */
export function needsScan({ current }: Pick<SharedState, 'current'>, id: string): boolean {
  return current === null ? isGeneratedId(id) : mayLackRow(current, id)
}

function byId(copies: readonly StoredJob[]): Map<string, StoredJob[]> {
  return Map.groupBy(copies, ({ job }) => job.id)
}

function idsOf(copies: readonly StoredJob[]): Set<string> {
  return new Set(copies.map(({ job }) => job.id))
}

function refsOf(copies: readonly StoredJob[]): JobRef[] {
  return copies.map(({ job }) => toJobRef(job))
}

/** Reports each id for which `commit` resolves with true, even if another commit fails. */
async function commitEach<Item extends { readonly id: string }>(
  items: readonly Item[],
  commit: (item: Item) => Promise<boolean>,
  onTrue: (id: string) => void,
): Promise<void> {
  for (const some of slices(items, COMMITS_AT_ONCE)) {
    const commits = some.map(async (item) => {
      if (await commit(item)) onTrue(item.id)
    })
    for (const it of await Promise.allSettled(commits))
      if (it.status === 'rejected') throw it.reason
  }
}

/**
 * The unconsumed offset range of each partition, without the jobs that workers have acquired,
 * or `cancelAll` has marked.
 */
export async function findUnacquiredRanges(
  client: ClusterClient,
  shared: Pick<SharedState, 'layout' | 'current'> & { readonly marks?: readonly Mark[] },
  jobState: JobState,
  isExact = true,
): Promise<Backlog[]> {
  const all = await findBacklogs(client, shared.layout, jobState, isExact)
  const backlogs = await withMarkedEnds(client, shared.marks ?? lastMarksOf(shared.current), all)
  const state = shared.current
  return backlogs.map((it) => ({
    ...it,
    from: Math.max(it.from, it.markedEnd, state?.positions.acquiredEnd(it.partitionLabel) ?? 0),
  }))
}

/**
 * Resolves when each member of the share group has confirmed that it follows the shared state
 * as it is now (state/gate.ts).
 */
export async function awaitWorkerRegistration(
  client: ClusterClient,
  shared: SharedState,
  action: string,
): Promise<void> {
  const { name, state } = shared.layout
  for (
    const deadlineMs = client.nowMs() + WORKER_REGISTRATION_TIMEOUT_MS;
    ;
    await client.sleep(WORKER_REGISTRATION_POLL_MS)
  ) {
    const { members = [] } = (await findGroup(client, name)) ?? {}
    const [unregistered] = members.filter((it) => !shared.current?.members.has(it.memberId))
    if (unregistered === undefined) return
    if (client.nowMs() < deadlineMs) continue
    const message = `Cannot ${action}: the worker '${unregistered.clientId}' at ${unregistered.host} has not registered in the queue's shared state. It may be another client, or lack ACLs for the topics '${state}' and '${state}.meta'`
    throw new QueueError('UNAVAILABLE', message)
  }
}
