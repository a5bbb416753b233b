/**
 * Cancels a job: by its row, or else by a scan of the topics. A job has several "copies" (records) if
 * it was written again, for example when it became due and was promoted to the main topic.
 */
import { findGroup } from '../../client/admin/index.ts'
import type { ClusterClient } from '../../client/index.ts'
import { QueueError } from '../errors.ts'
import { formatOf } from '../state/format.ts'
import { toJobRef } from '../state/machine.ts'
import type { JobRef } from '../state/machine.ts'
import { isDiscarded, rowOfId, rowOfJob } from '../state/rows.ts'
import type { SharedState } from '../state/shared-state.ts'
import { findBacklogs, readJobs } from '../storage/backlog.ts'
import type { Backlog, JobState, StoredJob } from '../storage/backlog.ts'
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

export class Canceller {
  readonly #client: ClusterClient
  readonly #sharedState: SharedState

  constructor(client: ClusterClient, sharedState: SharedState) {
    this.#client = client
    this.#sharedState = sharedState
  }

  /** Refresh the state first. Throws QueueError and the client's errors. */
  async cancel(id: string): Promise<boolean> {
    const hadState = this.#sharedState.current !== null
    const copies =
      hadState && !this.#mayLackRow(id)
        ? await this.#findCopiesWithoutRow(id)
        : await this.#findUnstartedCopies(id)
    if (!hadState && this.#sharedState.current === null) return this.#cancelCopies(id, copies)
    const format = formatOf(this.#sharedState.loaded)
    const isCancelled = await this.#cancelRows(
      id,
      copies.filter(({ job }) => format.givesRowTo(job)),
    )
    const others = copies.filter(({ job }) => !format.givesRowTo(job))
    return (await this.#cancelCopies(id, others)) || isCancelled
  }

  #mayLackRow(id: string): boolean {
    const state = this.#sharedState.loaded
    return formatOf(state).mayLackRow(state, id)
  }

  async #cancelRows(id: string, copies: readonly StoredJob[]): Promise<boolean> {
    const shared = this.#sharedState
    await shared.recordStored(copies.map(({ job }) => job))
    const state = shared.loaded
    const jobs = [rowOfId(state, id), ...copies.map(({ job }) => rowOfJob(state, job))].flatMap(
      (it) => (it?.row.status === 'waiting' ? [{ key: it.key, token: it.row.token }] : []),
    )
    if (jobs.length === 0) return false
    await this.#awaitWorkers()
    return shared.commitToRows('cancel', { jobs, nowMs: this.#client.io.clock.wallMs() })
  }

  async #cancelCopies(id: string, allCopies: readonly StoredJob[]): Promise<boolean> {
    const copies = allCopies.filter(({ job }) => !this.#isDiscarded(job))
    if (copies.length === 0) return false
    const jobs = copies.map(({ job }) => toJobRef(job))
    const duplicates = allCopies
      .filter((it) => !copies.includes(it))
      .map(({ job }) => toJobRef(job))
    // By default, workers check the shared state only before jobs with a deduplication key. The
    // command `askForAll` makes them check before every job, so they see the cancellation.
    const workersCheckEveryJob = this.#sharedState.current?.asksForAll
    if (!workersCheckEveryJob) await this.#sharedState.commit('askForAll', undefined)
    await this.#awaitWorkers()
    await this.#sharedState.commit('beginCancel', { jobs, nowMs: this.#client.io.clock.wallMs() })
    // From now on no worker starts a copy. Check whether one was started before that commit.
    const isWaiting = await this.#isStillWaiting(id, copies)
    return this.#sharedState.commit('endCancel', { jobs, duplicates, isWaiting })
  }

  #awaitWorkers(): Promise<void> {
    const action = `cancel a job of queue '${this.#sharedState.layout.name}'`
    return awaitWorkerRegistration(this.#client, this.#sharedState, action)
  }

  async #findCopiesWithoutRow(id: string): Promise<StoredJob[]> {
    const [client, shared] = [this.#client, this.#sharedState]
    const ranges = [
      ...(await findUnacquiredRanges(client, shared, 'delayed', false)),
      ...(await findUnacquiredRanges(client, shared, 'waiting', false)),
    ]
    if (sizeOf(ranges) <= SHORT_SCAN_RECORDS) return this.#findUnstartedCopies(id)
    const copies: StoredJob[][] = []
    if (!(await hasRowForEachRecord(client, shared, ranges))) {
      for (const list of ['delayed', 'waiting'] as const) {
        for (const range of await this.#findUnacquiredRanges(list))
          copies.push(await findCopiesWithoutRow(client, shared.loaded, id, range))
      }
    }
    // A worker may have given a second job of this id its row meanwhile.
    return this.#mayLackRow(id) ? this.#findUnstartedCopies(id) : copies.flat()
  }

  #findUnacquiredRanges(list: JobState): Promise<Backlog[]> {
    return findUnacquiredRanges(this.#client, this.#sharedState, list)
  }

  #isDiscarded(job: JobRef): boolean {
    const state = this.#sharedState.current
    return state !== null && isDiscarded(state, job)
  }

  /** Searches the delayed jobs first, so that a job which becomes due meanwhile is not missed. */
  async #findUnstartedCopies(id: string): Promise<StoredJob[]> {
    const delayed = await this.#findCopies(id, await this.#findUnacquiredRanges('delayed'))
    return [
      ...delayed,
      ...(await this.#findCopies(id, await this.#findUnacquiredRanges('waiting'))),
    ]
  }

  async #isStillWaiting(id: string, copies: readonly StoredJob[]): Promise<boolean> {
    const hasCopy = ({ partitionLabel, from }: Backlog): boolean =>
      copies.some((it) => it.partitionLabel === partitionLabel && it.offset >= from)
    const [delayed, waiting] = [
      await this.#findUnacquiredRanges('delayed'),
      await this.#findUnacquiredRanges('waiting'),
    ]
    if (waiting.some(hasCopy)) return true
    // A delayed copy remains unconsumed until its promotion is complete, and a worker may already
    // have received the promoted copy. So search the delivered ranges for the job too.
    const deliveredRanges = waiting.map((it) => ({
      ...it,
      from: it.start,
      to: Math.min(it.from, it.to),
    }))
    if (delayed.some(hasCopy) && (await this.#findCopies(id, deliveredRanges)).length === 0)
      return true
    await this.#client.sleep(PROMOTION_COMMIT_DELAY_MS)
    // `claim` holds a job's deduplication key and a random token. The token is the same in all
    // copies of one job, but differs in a duplicate that was added separately.
    const dedupTokens = copies.map(({ job }) => job.claim?.token)
    return (await this.#findUnstartedCopies(id)).some(({ job }) =>
      dedupTokens.includes(job.claim?.token),
    )
  }

  async #findCopies(id: string, backlogs: readonly Backlog[]): Promise<StoredJob[]> {
    const allCopies: StoredJob[] = []
    for await (const page of readJobs(this.#client, backlogs)) {
      allCopies.push(...page.filter(({ job }) => job.id === id))
    }
    return allCopies
  }
}

/**
 * The unconsumed offset range of each partition, without the jobs that workers have acquired.
 * `takenEnds` has, for each partition, the offset after the last acquired job.
 */
export async function findUnacquiredRanges(
  client: ClusterClient,
  shared: Pick<SharedState, 'layout' | 'current'>,
  jobState: JobState,
  isExact = true,
): Promise<Backlog[]> {
  const backlogs = await findBacklogs(client, shared.layout, jobState, isExact)
  const state = shared.current
  return backlogs.map((it) => ({
    ...it,
    from: Math.max(it.from, state?.takenEnds.get(it.partitionLabel) ?? 0),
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
