/**
 * Cancels jobs: by their rows, or else by one scan of the topics. A job has several "copies" (records) if
 * it was written again, for example when it became due and was promoted to the main topic.
 */
import { slices } from '../../base/index.ts'
import { findGroup } from '../../client/admin/index.ts'
import type { ClusterClient } from '../../client/index.ts'
import { QueueError } from '../errors.ts'
import { isEmptied, lastMarksOf, UNCOUNTED } from '../state/emptying.ts'
import type { Mark } from '../state/emptying.ts'
import { formatOf } from '../state/format.ts'
import { discardKey, toJobRef } from '../state/machine.ts'
import type { JobRef } from '../state/machine.ts'
import { isDiscarded, isIdHeldByOther, rowOfId, rowOfJob } from '../state/rows.ts'
import type { SharedState } from '../state/shared-state.ts'
import { findBacklogs, readJobs } from '../storage/backlog.ts'
import type { Backlog, JobState, StoredJob } from '../storage/backlog.ts'
import type { JobRecord } from '../storage/job-record.ts'
import { withMarkedEnds } from '../storage/marked-ends.ts'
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
/** How long a worker may take to commit a delayed job's offset after it has promoted the job. */
const PROMOTION_COMMIT_DELAY_MS = 1_000
const COMMITS_AT_ONCE = 1_000

type Ids = ReadonlySet<string>

export class Canceller {
  /** The ids whose jobs are cancelled, also if {@link cancel} has failed for others. */
  readonly cancelled = new Set<string>()
  readonly #client: ClusterClient
  readonly #sharedState: SharedState

  constructor(client: ClusterClient, sharedState: SharedState) {
    this.#client = client
    this.#sharedState = sharedState
  }

  /** Refresh the state first. Throws QueueError and the client's errors. */
  async cancel(ids: Ids): Promise<void> {
    const hadState = this.#sharedState.current !== null
    const copies =
      hadState && !this.#mayLackRow(ids)
        ? await this.#findCopiesWithoutRow(ids)
        : await this.#findUnstartedCopies(ids)
    if (!hadState && this.#sharedState.current === null) return this.#cancelCopies(copies)
    const format = formatOf(this.#sharedState.loaded)
    const withRow = copies.filter(({ job }) => format.givesRowTo(job))
    const others = copies.filter(({ job }) => !format.givesRowTo(job))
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
    return [...ids].some((id) => formatOf(state).mayLackRow(state, id))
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
        it?.row.status === 'waiting' ? [{ key: it.key, token: it.row.token }] : [],
      )
      return jobs.length === 0 ? [] : { id, jobs }
    })
    if (waiting.length === 0) return
    await this.#awaitWorkers()
    const nowMs = this.#client.io.clock.wallMs()
    return commitEach(
      waiting,
      ({ jobs }) => shared.commitToRows('cancel', { jobs, nowMs }),
      onCancelled,
    )
  }

  async #cancelCopies(allCopies: readonly StoredJob[]): Promise<void> {
    const shared = this.#sharedState
    const candidates = [...byId(allCopies)].flatMap(([id, all]) => {
      const copies = all.filter(({ job }) => !this.#isDiscarded(job))
      const duplicates = all.filter((it) => !copies.includes(it))
      return copies.length === 0 ? [] : { id, copies, duplicates }
    })
    if (candidates.length === 0) return
    const copies = candidates.flatMap((it) => it.copies)
    // By default, workers check the shared state only before jobs with a deduplication key. The
    // command `askForAll` makes them check before every job, so they see the cancellation.
    const workersCheckEveryJob = shared.current?.asksForAll
    if (!workersCheckEveryJob) await shared.commit('askForAll', undefined)
    await this.#awaitWorkers()
    for (const jobs of slices(refsOf(copies), COMMITS_AT_ONCE))
      await shared.commit('beginCancel', { jobs, nowMs: this.#client.io.clock.wallMs() })
    // From now on no worker starts a copy. Check whether one was started before that commit. A copy
    // may have turned out to be a duplicate since the scan, and then says nothing about the job.
    const late = new Set(copies.filter(({ job }) => isIdHeldByOther(shared.loaded, job)))
    const waitingIds = await this.#findStillWaiting(copies.filter((it) => !late.has(it)))
    // A `cancelAll` may have come meanwhile, and then no worker will receive these records.
    const toRef = ({ job }: StoredJob): JobRef =>
      toJobRef(isEmptied(shared.current, job) ? { ...job, dueMs: UNCOUNTED } : job)
    return commitEach(
      candidates,
      ({ id, copies, duplicates }) =>
        shared.commit('endCancel', {
          jobs: copies.filter((it) => !late.has(it)).map(toRef),
          duplicates: [...duplicates, ...copies.filter((it) => late.has(it))].map(toRef),
          isWaiting: waitingIds.has(id),
        }),
      (id) => this.cancelled.add(id),
    )
  }

  #awaitWorkers(): Promise<void> {
    const action = `cancel a job of queue '${this.#sharedState.layout.name}'`
    return awaitWorkerRegistration(this.#client, this.#sharedState, action)
  }

  async #findCopiesWithoutRow(ids: Ids): Promise<StoredJob[]> {
    const [client, shared] = [this.#client, this.#sharedState]
    const ranges = [
      ...(await findUnacquiredRanges(client, shared, 'delayed', false)),
      ...(await findUnacquiredRanges(client, shared, 'waiting', false)),
    ]
    if (sizeOf(ranges) <= SHORT_SCAN_RECORDS) return this.#findUnstartedCopies(ids)
    const copies: StoredJob[][] = []
    if (!(await hasRowForEachRecord(client, shared, ranges))) {
      for (const list of ['delayed', 'waiting'] as const) {
        for (const range of await this.#findUnacquiredRanges(list))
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
  async #findUnstartedCopies(ids: Ids): Promise<StoredJob[]> {
    const delayed = await this.#findCopies(ids, await this.#findUnacquiredRanges('delayed'))
    return [
      ...delayed,
      ...(await this.#findCopies(ids, await this.#findUnacquiredRanges('waiting'))),
    ]
  }

  /** The ids of those copies whose jobs have not started. */
  async #findStillWaiting(copies: readonly StoredJob[]): Promise<Set<string>> {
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
    // That key has a job's id and the random token of its claim. The token is the same in all
    // copies of one job, but differs in a duplicate that was added separately.
    const keys = new Set(doubtful.map(({ job }) => discardKey(job)))
    for (const { job } of await this.#findUnstartedCopies(idsOf(doubtful)))
      if (keys.has(discardKey(job))) found.add(job.id)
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
 * or `cancelAll` has marked. `takenEnds` has, for each partition, the offset after the last acquired job.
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
    from: Math.max(it.from, it.markedEnd, state?.takenEnds.get(it.partitionLabel) ?? 0),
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
    const message = `Cannot ${action}: the worker '${unregistered.clientId}' at ${unregistered.host} has not registered in the queue's shared state. It may run an older version, or lack ACLs for the topics '${state}' and '${state}.meta'`
    throw new QueueError('UNAVAILABLE', message)
  }
}
