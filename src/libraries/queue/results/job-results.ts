/**
 * Implements `Queue.result`, which waits for a job to end and gives its handler's return value. The
 * id's row in the shared state says which job the id refers to, and whether that job has ended. The
 * history then has the handler's return value, because a worker writes the history entry before it
 * ends the row.
 */
import { nextTurn } from '#foundation/io'
import { withRetries } from '#client'
import type { HistoryEntry } from '../api.ts'
import { QueueError } from '../errors.ts'
import type { QueueErrorCode } from '../errors.ts'
import { Batcher } from '../state/batcher.ts'
import { entryWithoutRow, finishMigration } from '../state/migration.ts'
import type { Row } from '../state/row-table.ts'
import { rowOfId } from '../state/rows.ts'
import type { RowState } from '../state/rows.ts'
import type { SharedState } from '../state/shared-state.ts'
import { JobHistory } from '../storage/history.ts'
import type { EntrySearch } from '../storage/history.ts'
import { RowWatch } from './row-watch.ts'

type ReadState = () => Promise<Readonly<RowState> | null>

const UNKNOWN =
  'the queue does not know it. It knows scheduled jobs and those from add(value, { id }), until a day after the job and its uniqueForMs have ended'
const OMITTED = 'it is done, but its result had over 4,096 bytes, or JSON could not hold it'
const MISSING =
  'it has ended, but the history lacks its result. That has expired, was erased or could not be written, or the worker lacks keepHistoryMs'

export class JobResults {
  readonly #shared: SharedState
  readonly #readState: ReadState
  readonly #history: JobHistory
  readonly #watch: RowWatch
  readonly #searches: Batcher<EntrySearch, Map<EntrySearch, HistoryEntry>>
  #hasHistory: boolean
  #lastRead: Promise<unknown> = Promise.resolve()
  #nextRead: ReturnType<ReadState> | null = null

  /** @param readState brings the state up to date; null if there is none */
  constructor(shared: SharedState, readState: ReadState, hasHistory: boolean) {
    const client = shared.client.patient
    this.#shared = shared
    this.#readState = readState
    this.#hasHistory = hasHistory
    this.#history = new JobHistory(client, shared.layout)
    this.#watch = new RowWatch(shared, () => this.#read())
    this.#searches = new Batcher(client.io.clock, (searches) =>
      withRetries(client, () => this.#history.findLast(searches)),
    )
  }

  /** Throws QueueError and the client's errors. */
  async of(id: string, signal?: AbortSignal): Promise<unknown> {
    const { layout } = this.#shared
    const action = `get the result of job ${id} of queue '${layout.name}'`
    const refusal = (code: QueueErrorCode, reason: string) =>
      new QueueError(code, `Cannot ${action}: ${reason}`, { jobId: id })
    let state = await this.#read()
    if (!this.#hasHistory)
      throw refusal('UNSUITABLE', 'no program has opened the queue with the option keepHistoryMs')
    if (state !== null && entryWithoutRow(state, id) !== null) {
      await finishMigration(this.#shared)
      state = this.#shared.loaded
    }
    const found = state && rowOfId(state, id)
    if (state === null || found === null || entryWithoutRow(state, id) !== null)
      throw refusal('JOB_UNKNOWN', UNKNOWN)

    const row = await this.#watch.endOf(found.key, found.row.token, signal)
    if (row === 'closed') throw refusal('CLOSED', 'the queue was closed before the job had ended')
    if (row === 'gone') throw refusal('JOB_UNKNOWN', 'the queue was deleted, or has lost the job')
    if (row.status === 'cancelled') throw refusal('JOB_CANCELLED', 'it was cancelled')
    const search = searchFor(id, found.key, row)
    const entry = (await this.#searches.add(search).outcome).get(search)
    if ((entry?.outcome ?? row.status) === 'dead')
      throw refusal('JOB_DEAD', `it is a dead letter${entry ? `: ${entry.error}` : ''}`)
    if (entry === undefined) throw refusal('RESULT_NOT_KEPT', MISSING)
    if (entry.isResultOmitted) throw refusal('RESULT_NOT_KEPT', OMITTED)
    return entry.result
  }

  /** Rejects the calls whose jobs have not ended. */
  close(): void {
    this.#watch.close()
  }

  /** Callers share a read, but none that began before their call: that may show an earlier job. */
  #read(): ReturnType<ReadState> {
    const read = async (): ReturnType<ReadState> => {
      await nextTurn(this.#shared.client.io.clock)
      this.#nextRead = null
      this.#hasHistory ||= await this.#history.exists()
      return this.#readState()
    }
    return (this.#nextRead ??= this.#lastRead = this.#lastRead.then(read, read))
  }
}

/**
 * A retried dead letter takes over the row of its id, even from a later job, with a new token. The
 * row keeps the time at which the newest job was added, so in that case this time identifies the
 * history entry.
 */
function searchFor(id: string, key: string, row: Row): EntrySearch {
  const mayBeTakenOver = key === id && !row.freesId && row.fromMs > 0
  return {
    id,
    matches({ outcome }, { token, addedMs }) {
      if (mayBeTakenOver && addedMs !== row.fromMs) return false
      if (token === row.token) return outcome === row.status
      return mayBeTakenOver && (outcome === 'done' || (outcome === 'dead' && row.status === 'dead'))
    },
  }
}
