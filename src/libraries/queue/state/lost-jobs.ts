/**
 * Replaces a lost job with one of its duplicates. A job can be lost while the shared state still
 * holds its id, as after a restore, an unclean election or the deletion of a topic. Every later job
 * with that id would then be dropped as a duplicate. So a duplicate is dropped only if the original
 * job has ended, or is found in the topics. Otherwise the duplicate is written again with the
 * original's claim, and takes the original's place.
 */
import { assert } from '#foundation/base'
import { ClaimIndex } from '../storage/claim-index.ts'
import type { DedupClaim, JobRecord } from '../storage/job-record.ts'
import type { JobStore } from '../storage/job-store.ts'
import { Batcher } from './batcher.ts'
import { DeadLetterLock } from './dead-letter-lock.ts'
import { discardKey } from './machine.ts'
import type { Row } from './row-table.ts'
import { holderOf, isOpen, isRetriedLetter, rowOfJob } from './rows.ts'
import type { RowState } from './rows.ts'
import type { SharedState } from './shared-state.ts'

/** A job that the shared state takes for unfinished. One in `dedupEntries` has no row. */
interface Holder {
  readonly claim: DedupClaim
  readonly row: Row | null
}

interface Candidate {
  /** Takes the holder's place if that is lost. */
  readonly job: JobRecord
  readonly claim: DedupClaim
}

export function unfinishedHolderOf(state: Readonly<RowState>, key: string): Holder | null {
  const row = holderOf(state, key)?.row
  const entry = state.dedupEntries.get(key)
  const open = row && isOpen(row) ? row : null
  const window = open ?? (entry?.forgetMs === null ? entry : null)
  if (window === null) return null
  const { token, fromMs, untilMs } = window
  return { claim: { key, token, fromMs, untilMs }, row: open }
}

/** The unfinished job of which this one is a duplicate, or null. */
export function originalOf(state: Readonly<RowState>, job: JobRecord): Holder | null {
  const { id, claim, value } = job
  // An erasure has left nothing to run.
  if (value === null) return null
  const holder = claim && unfinishedHolderOf(state, claim.key)
  if (claim === null || holder === null || holder.claim.token === claim.token) return null
  const found = rowOfJob(state, job)
  if (found !== null) return found.row.status === 'duplicate' ? holder : null
  // A retried dead letter that is over need not have started.
  if (isRetriedLetter(id, claim)) {
    const letter = rowOfJob(state, { ...job, claim: holder.claim })
    if (letter !== null && !isOpen(letter.row)) return null
  }
  const discard = state.discards.get(discardKey(job))
  // In `discards`, only the entry of a cancelled job has no expiry time.
  if (discard === undefined || discard.forgetMs === null) return null
  // Once dropped, it looks like a duplicate, but is older than the holder.
  return claim.fromMs >= holder.claim.fromMs ? holder : null
}

export class LostJobs {
  readonly #store: JobStore
  readonly #shared: SharedState
  readonly #index: ClaimIndex
  readonly #batcher: Batcher<Candidate, Set<Candidate>>
  #lastBatch: Promise<unknown> = Promise.resolve()

  constructor(store: JobStore, shared: SharedState) {
    this.#store = store
    this.#shared = shared
    this.#index = new ClaimIndex(store.client, store.layout)
    this.#batcher = new Batcher(store.client.io.clock, (candidates) => {
      const batch = this.#lastBatch.then(() => this.#replace(candidates))
      this.#lastBatch = batch.catch(() => {})
      return batch
    })
  }

  /**
   * Writes `job` in place of the job with this claim, if that is lost. Resolves with false if that
   * cannot be known yet. Throws QueueError and the client's errors.
   */
  async replaceIfLost(claim: DedupClaim, job: JobRecord): Promise<boolean> {
    const candidate = { job, claim }
    return !(await this.#batcher.add(candidate).outcome).has(candidate)
  }

  /** Returns those that are undecided. */
  async #replace(candidates: readonly Candidate[]): Promise<Set<Candidate>> {
    const undecided = new Set<Candidate>()
    const suspects = await this.#findLost(candidates, undecided)
    if (suspects.length === 0) return undecided
    // Another worker may have another duplicate of the same job.
    const lock = await DeadLetterLock.acquire(this.#shared)
    try {
      const lost = await this.#findLost(suspects, undecided)
      await lock.renewOrThrow()
      const firstOfEach = new Map(lost.toReversed().map((it) => [it.claim.key, it]))
      await Promise.all(Array.from(firstOfEach.values(), (it) => this.#write(it)))
    } finally {
      await lock.release()
    }
    return undecided
  }

  async #findLost(all: readonly Candidate[], undecided: Set<Candidate>): Promise<Candidate[]> {
    const candidates = all.filter((it) => this.#holderOf(it) !== null)
    if (candidates.length === 0) return []
    const sought = candidates.map((it) => {
      const { attempts = 0, place = 'waiting' } = this.#holderOf(it)?.row ?? {}
      return { id: it.job.id, claim: it.claim, attempts, place }
    })
    const firstList = sought.every(({ place }) => place === 'delayed') ? 'delayed' : 'waiting'
    const presences = await this.#index.find(sought, firstList)
    if (presences.every((it) => it === 'stored')) return []
    // A job's end is recorded before its record is finished.
    await this.#shared.refresh()
    return candidates.filter((it, at) => {
      if (this.#holderOf(it) === null) return false
      if (presences[at] === 'unknown') undecided.add(it)
      return presences[at] === 'missing'
    })
  }

  async #write(candidate: Candidate): Promise<void> {
    const holder = this.#holderOf(candidate)
    if (holder === null) return
    const { job, claim } = candidate
    const { delivery, place, dueMs = 0, changedMs = 0 } = holder.row ?? {}
    assert(job.claim?.token !== claim.token, 'A job does not replace itself')
    // A duplicate of an earlier job with this id must not make the present one run early.
    const isEarlier = (job.claim?.fromMs ?? Infinity) < claim.fromMs
    const nowMs = this.#store.client.io.clock.wallMs()
    // Both times are from the program that delayed the job, whose clock may be ahead of ours. So the
    // job waits at most that whole delay again.
    const waitMs = isEarlier && place === 'delayed' ? dueMs - Math.max(nowMs, changedMs) : 0
    const copy = { ...job, claim, dueMs: Math.max(job.dueMs, nowMs + waitMs) }
    if (copy.dueMs <= nowMs) copy.dueMs = 0
    await this.#shared.record(copy, 'released', delivery)
    await this.#store.requeue(copy)
  }

  #holderOf({ claim }: Candidate): Holder | null {
    const holder = unfinishedHolderOf(this.#shared.loaded, claim.key)
    return holder?.claim.token === claim.token ? holder : null
  }
}
