/**
 * Reads a store's size and the backlog of its outboxes, timers and inboxes from its snapshot and
 * log, with little memory whatever the store's size.
 */
import { inChunksOf } from '#foundation/base'
import { TimeSlice } from '#foundation/io'
import { LogError } from '#storage/log'
import { splitSnapshot } from '#libraries/state-machine'
import type { SnapshotData } from '#libraries/state-machine'
import { isMessageTable } from '../outbox/format.ts'
import { decisionOf, hasLost, positionAfter } from '../revisions.ts'
import type { Head } from '../revisions.ts'
import { fillAt, loadStore, untilNotTrimmed } from './load.ts'
import type { StoreSource } from './load.ts'
import { isCounted, WaitCounter } from './waits.ts'
import type { StoreBacklog } from './waits.ts'

/** A store up to this size is loaded, because there a single write can change how full it is. */
const LOADED_BYTES_MAX = 8 * 1024 * 1024
const STEP_BYTES = 128 * 1024
/** How a snapshot's line begins, if this release has written it. The group is the table. */
const OWNER = /^\{"(?:table":"([^"]*)"|keepIdsMs"|deadlineMs")/
const OWNER_BYTES_MAX = 512

/** Rejects as `loadStore`, but never with TOO_LARGE. */
export async function readBacklog(source: StoreSource, signal: AbortSignal): Promise<StoreBacklog> {
  const limits = { sizeBytesMax: LOADED_BYTES_MAX, replayBytesMax: Infinity, advice: '', signal }
  try {
    return (await loadStore(source, limits)).backlog()
  } catch (error) {
    if (!(error instanceof LogError && error.code === 'TOO_LARGE')) throw error
  }
  return untilNotTrimmed(() => scanBacklog(source, signal))
}

/** Reads the records after the snapshot first. So it can count the snapshot's rows as they pass. */
async function scanBacklog(source: StoreSource, signal: AbortSignal): Promise<StoreBacklog> {
  const snapshot = await source.newestSnapshot(async (stored) => {
    const scan = new Scan(source, signal)
    return { scan, failure: await scan.readSnapshot(stored) }
  })
  const { scan = new Scan(source, signal), failure = null } = snapshot?.data ?? {}
  if (failure?.error instanceof SyntaxError) {
    const message = `Cannot load the store ${source.name}: ${failure.error.message}. Restore a backup`
    throw new LogError('CORRUPT', message, failure.error)
  }
  if (failure !== null) throw failure.error
  if (snapshot === null) await scan.replay(0)
  return scan.finish()
}

class Scan {
  readonly #source: StoreSource
  readonly #signal: AbortSignal
  readonly #counter = new WaitCounter()
  /** By table and key, what the records have changed. Undefined: a row of the snapshot is deleted. */
  readonly #changes = new Map<string, Map<string, string | undefined>>()
  #head: Head = { revision: 0, position: '' }
  #isReplayed = false

  constructor(source: StoreSource, signal: AbortSignal) {
    this.#source = source
    this.#signal = signal
  }

  /** Returns its own errors. They count only if the checksum then shows that the snapshot is whole. */
  async readSnapshot(
    stored: SnapshotData & { readonly offset: number },
  ): Promise<{ error: unknown } | null> {
    const slice = new TimeSlice(this.#source.clock, 'background')
    let unfinished: Buffer[] | undefined
    for await (const chunk of inChunksOf(STEP_BYTES, stored.chunks())) {
      this.#signal.throwIfAborted()
      try {
        let rest = unfinished === undefined ? splitSnapshot(chunk).state : chunk
        unfinished ??= []
        for (let end; (end = rest.indexOf(0x0a) + 1) > 0; rest = rest.subarray(end)) {
          const line = Buffer.concat([...unfinished.splice(0), rest.subarray(0, end)])
          if (this.#isReplayed) this.#countRows(line)
          else await this.replay(stored.offset, JSON.parse(String(line)) as Head)
        }
        unfinished.push(Buffer.from(rest))
      } catch (error) {
        return { error }
      }
      if (slice.isSpent()) await slice.yield()
    }
    return null
  }

  async replay(offset: number, head = this.#head): Promise<void> {
    this.#head = head
    for await (const record of this.#source.records(offset)) {
      this.#signal.throwIfAborted()
      const decision = decisionOf(record)
      if (decision === null || hasLost(decision, this.#head)) continue
      this.#head = { revision: record.offset, position: positionAfter(decision, record.offset) }
      for (const { writes = [] } of decision.transactions ?? [])
        for (const [table, key, value] of writes)
          if (isCounted(table)) this.#note(table, key, value)
    }
    this.#isReplayed = true
  }

  async finish(): Promise<StoreBacklog> {
    for (const [table, rows] of this.#changes)
      for (const [key, text] of rows) if (text !== undefined) this.#counter.add(table, key, text)
    const fill = await fillAt(this.#source, this.#head.revision)
    return { sizeBytes: null, sizeBytesMax: null, ...fill, waits: this.#counter.waits() }
  }

  #note(table: string, key: string, value: unknown): void {
    const rows = this.#changes.get(table) ?? new Map<string, string | undefined>()
    this.#changes.set(table, rows)
    if (!isMessageTable(table)) rows.set(key, JSON.stringify(value))
    else if (value !== undefined) rows.set(key, '')
    // No message's key comes twice, so one that was sent after the snapshot is not in it.
    else if (!rows.delete(key)) rows.set(key, undefined)
  }

  #countRows(line: Buffer): void {
    const owner = OWNER.exec(line.toString('latin1', 0, OWNER_BYTES_MAX))
    if (owner !== null && !isCounted(owner[1] ?? '')) return
    const chunk = JSON.parse(String(line)) as { table?: string; keys: string[]; values: string[] }
    const { table = '', keys, values } = chunk
    const changed = this.#changes.get(table)
    for (const [index, key] of isCounted(table) ? keys.entries() : [])
      if (!changed?.has(key)) this.#counter.add(table, key, values[index] ?? '')
  }
}
