/**
 * A read-only copy of the shared state that omits the rows which are not needed to count or list
 * jobs. Only a second change with the same id can make a job a duplicate, or cancel it. So if a
 * custom job id occurs only once in the snapshot and the log after it, its row is omitted, and only
 * 4 bytes of the id's hash are kept.
 */
import { assert } from '#foundation/base'
import type { LogRecord, ReplicatedLog } from '#libraries/replicated-log/client'
import type { JobRef } from './machine.ts'
import { loadReplicatedLog } from './replicated-log.ts'
import { apply, initialRowState, SNAPSHOT_FORMAT } from './row-machine.ts'
import type { QueueCommand } from './row-machine.ts'
import { rowFilter } from './row-table.ts'
import type { RowKind } from './row-table.ts'
import { hashOfHolder, isRetriedLetter, mustNotRun } from './rows.ts'
import type { RowState } from './rows.ts'
import { COMMAND_FORMAT, countsInAnyVersion, filterRowsOfSnapshot } from './stored.ts'

/** A state with fewer entries is read whole. */
export const LARGE_STATE_ENTRIES = 10_000
/** Later changes keep all their rows. After so many, the copy is made anew. */
const NEW_ROWS_MAX = 100_000

type Change = QueueCommand & { jobs?: ReadonlyArray<JobRef | { key: string }>; job?: JobRef }

export class PartialState {
  readonly state: RowState
  readonly #log: ReplicatedLog
  /** The hashes of the ids that are left out, sorted. */
  readonly #omitted: Int32Array
  readonly #rowsMax: number
  #end: number

  private constructor(log: ReplicatedLog, state: RowState, omitted: Int32Array, end: number) {
    this.state = state
    this.#log = log
    this.#omitted = omitted
    this.#rowsMax = state.rows.size + NEW_ROWS_MAX
    this.#end = end
  }

  /** Null if that would need version 1. The row of `id` is kept. Rejects with LogError. */
  static async read(log: ReplicatedLog, id = ''): Promise<PartialState | null> {
    const { builtInMachines } = await loadReplicatedLog()
    const { splitSnapshot, upgradeOf } = builtInMachines
    let plan = null as Plan | null
    const snapshot = await builtInMachines.loadFilteredSnapshot(log, async (offset, firstChunk) => {
      plan = splitSnapshot(firstChunk).upgrades.length === 1 ? await planOf(log, offset, id) : null
      return plan === null ? () => Buffer.of() : filterRowsOfSnapshot(rowFilter(plan.keepsRow))
    })
    if (snapshot === null) {
      const [first] = await log.read(0, { maxBytes: 1 })
      plan = first && upgradeOf(first)?.version === 2 ? await planOf(log, 0, id) : null
    }
    if (plan === null) return null
    const { end, needsNextJob, omitted } = plan
    const state = snapshot
      ? SNAPSHOT_FORMAT.decode(splitSnapshot(snapshot.data).state)
      : initialRowState()
    for await (const [change, offset] of changesOf(log, snapshot?.offset ?? 0, end)) {
      const isSmall = state.rows.size < LARGE_STATE_ENTRIES
      const jobs = jobsOf(change).filter((job) => {
        const isOwnClaim = change.type === 'claim' && 'id' in job && job.claim?.key === job.id
        return needsNextJob(isSmall || !isOwnClaim || state.dedupEntries.has(job.id))
      })
      apply(state, change.type === 'claim' ? Object.assign(change, { jobs }) : change, offset)
    }
    return new PartialState(log, state, omitted.values.toSorted(), end)
  }

  /** Applies the changes up to now. False if that or `id` needs another copy. Rejects with LogError. */
  async catchUp(log: ReplicatedLog, id = ''): Promise<boolean> {
    const isOmitted = (key: string): boolean => includes(this.#omitted, hashOfHolder(key))
    if (log !== this.#log || isOmitted(id)) return false
    await log.sync()
    const { start, end } = log
    if (this.#end < start || this.#end > end) return false
    for await (const [change, offset] of changesOf(log, this.#end, end)) {
      if (this.state.rows.size > this.#rowsMax || jobsOf(change).map(keyOf).some(isOmitted))
        return false
      apply(this.state, change, offset)
      this.#end = offset + 1
    }
    this.#end = end
    return true
  }
}

type Plan = Awaited<ReturnType<typeof planOf>>

/** Reads the log from `offset` a first time, to learn which ids it names. */
async function planOf(log: ReplicatedLog, offset: number, id: string) {
  const { end } = log
  const [named, omitted] = [new HashList(), new HashList()]
  for await (const [change] of changesOf(log, offset, end))
    for (const job of jobsOf(change)) named.push(hashOfHolder(keyOf(job)))
  const [inOrder, sorted] = [named.values.values(), named.values.toSorted()]
  const needed = new Set([hashOfHolder(id)])
  sorted.forEach((hash, at) => hash === sorted[at + 1] && needed.add(hash))
  const decide = (hash: number, isNeeded: boolean): boolean => {
    if (isNeeded || needed.has(hash)) return true
    omitted.push(hash)
    return false
  }
  let rowCount = 0
  return {
    end,
    omitted,
    /** Call it for each row of the snapshot first. */
    keepsRow: (hash: number, kind: RowKind): boolean => {
      if (includes(sorted, hash)) needed.add(hash)
      return decide(hash, rowCount++ < LARGE_STATE_ENTRIES || !kind.isOwn || mustNotRun(kind))
    },
    /** Call it for each of {@link jobsOf}, in the log's order. */
    needsNextJob: (isNeeded: boolean): boolean => decide(inOrder.next().value ?? 0, isNeeded),
  }
}

async function* changesOf(log: ReplicatedLog, from: number, offsetEnd: number) {
  if (from === offsetEnd) return
  const { upgradeOf, versionOf } = (await loadReplicatedLog()).builtInMachines
  const changeIn = (record: LogRecord): Change | null => {
    if (versionOf(record) > 2) throw new Error('the queue needs a later version of Highwater')
    const { value } = record
    if (value === null || upgradeOf(record) !== null) return null
    return versionOf(record) === 2 || countsInAnyVersion(value)
      ? COMMAND_FORMAT.decode(value)
      : null
  }
  for await (const record of log.iterate(from, { offsetEnd })) {
    const change = changeIn(record)
    if (change !== null) yield [change, record.offset] as const
  }
}

/** Those that can have a row. */
function jobsOf({ jobs = [], job }: Change) {
  return (job === undefined ? jobs : [job]).filter((it) => !('id' in it) || it.claim !== null)
}

function keyOf(job: JobRef | { key: string }): string {
  if (!('id' in job)) return job.key
  assert(job.claim !== null, 'Only a job with a claim has a row')
  return isRetriedLetter(job.id, job.claim) ? job.id : job.claim.key
}

function includes(sorted: Int32Array, hash: number): boolean {
  let low = 0
  for (let high = sorted.length; low < high;) {
    const middle = (low + high) >>> 1
    if ((sorted[middle] ?? 0) < hash) low = middle + 1
    else high = middle
  }
  return sorted[low] === hash
}

class HashList {
  #buffer = new Int32Array(16)
  #length = 0

  get values(): Int32Array {
    return this.#buffer.subarray(0, this.#length)
  }

  push(hash: number): void {
    if (this.#length === this.#buffer.length) {
      const { values } = this
      this.#buffer = new Int32Array(2 * values.length)
      this.#buffer.set(values)
    }
    this.#buffer[this.#length++] = hash
  }
}
