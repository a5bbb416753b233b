/**
 * Loads a store's rows from an embedded or a replicated log for inspection, by replaying the
 * records after its snapshot. It writes nothing, and does not need the program's table names.
 */
import { formatSize } from '#foundation/base'
import type { Clock } from '#foundation/io'
import { LogError } from '#storage/log'
import { AppliedState, defineBuiltIn, receiveSnapshot } from '#libraries/state-machine'
import type { LogRecord, ReadSnapshot, SnapshotReader } from '#libraries/state-machine'
import { rulesOf } from '../host.ts'
import { settingsOf } from '../settings.ts'
import { freezeState, stateDecoder } from '../snapshot.ts'
import type { StoreState } from '../state.ts'
import { StoreContents } from './contents.ts'
import { fillOf, isStoreVersion } from './store-records.ts'

/** A busy writer can delete the records after a snapshot while that is being loaded. */
const ATTEMPTS_MAX = 5

export interface StoreSource {
  /** Its path or quoted name. */
  readonly name: string
  readonly clock: Clock
  newestSnapshot<T>(reader: SnapshotReader<T>): Promise<ReadSnapshot<T> | null>
  /** Those up to the log's end. Throws LogError OUT_OF_RANGE for an offset that is deleted. */
  records(offset: number): AsyncIterable<LogRecord>
}

export interface LoadLimits {
  /** Of the rows and ids, and also of the snapshot. */
  readonly sizeBytesMax: number
  /** Of the records after the snapshot, which cost only time. */
  readonly replayBytesMax: number
  /** Ends the message of a refusal. */
  readonly advice: string
  readonly signal?: AbortSignal
}

/**
 * Rejects with the signal's reason, the source's errors, and LogError TOO_LARGE (above a limit),
 * UNSUITABLE (it is no store), OUTDATED and CORRUPT.
 */
export function loadStore(source: StoreSource, limits: LoadLimits): Promise<StoreContents> {
  return untilNotTrimmed(() => new Loading(source, limits).run())
}

/** Reads again if the records after the snapshot were deleted meanwhile. */
export async function untilNotTrimmed<T>(read: () => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await read()
    } catch (error) {
      if (!isDeleted(error) || attempt === ATTEMPTS_MAX) throw error
    }
  }
}

/** What the writer of this record has noted. Null if it is gone, or has no note. */
export async function fillAt(source: StoreSource, offset: number) {
  try {
    for await (const record of source.records(offset)) return fillOf(record)
  } catch (error) {
    if (!isDeleted(error)) throw error
  }
  return null
}

class Loading {
  readonly #source: StoreSource
  readonly #limits: LoadLimits
  readonly #applied: AppliedState

  constructor(source: StoreSource, limits: LoadLimits) {
    const rules = rulesOf(settingsOf(source.name, { tables: [], readOnly: true }), () => {})
    const stateFormat = {
      freeze: freezeState,
      decoder: () => stateDecoder((state) => this.#checkState(state)),
      sizeOf: (state: StoreState) => state.sizeBytes,
    }
    const earlierVersions = (rules.earlierVersions ?? []).map((it) => ({ ...it, stateFormat }))
    const options = { ...rules, stateFormat, earlierVersions }
    this.#source = source
    this.#limits = limits
    this.#applied = new AppliedState(defineBuiltIn(source.name, options))
  }

  async run(): Promise<StoreContents> {
    const applied = this.#applied
    await this.#loadSnapshot()
    let replayedBytes = 0
    for await (const record of this.#source.records(applied.end)) {
      replayedBytes += record.value?.length ?? 0
      this.#check('its records since the last snapshot have', replayedBytes, 'replayBytesMax')
      this.#change(`the record at offset ${record.offset}`, () => applied.applyRecord(record))
      if (isStoreVersion(applied.version)) this.#checkState(applied.state as StoreState)
    }
    if (!isStoreVersion(applied.version)) throw this.#noStore()
    const state = applied.state as StoreState
    const fill = await fillAt(this.#source, state.revision)
    return new StoreContents(state, applied.end, fill?.sizeBytesMax ?? null)
  }

  async #loadSnapshot(): Promise<void> {
    const snapshot = await this.#source.newestSnapshot((stored) => {
      const check = () => this.#check('its snapshot has', stored.sizeBytes, 'sizeBytesMax')
      check()
      // Small reads, and a check after each, so that the signal ends a long one.
      async function* chunks(): AsyncGenerator<Buffer> {
        for await (const chunk of stored.chunks()) {
          check()
          yield chunk
        }
      }
      return receiveSnapshot(this.#applied.definition, { ...stored, chunks }, this.#source.clock)
    })
    if (snapshot === null) return
    this.#change(`the snapshot at offset ${snapshot.offset}`, () => this.#applied.load(snapshot))
  }

  #checkState({ sizeBytes }: StoreState): void {
    this.#check('its rows and ids have', sizeBytes, 'sizeBytesMax')
  }

  #check(subject: string, sizeBytes: number, limit: 'sizeBytesMax' | 'replayBytesMax'): void {
    const { [limit]: bytesMax, advice, signal } = this.#limits
    signal?.throwIfAborted()
    if (sizeBytes <= bytesMax) return
    const message = `Cannot load the store ${this.#source.name}: ${subject} more than ${formatSize(bytesMax)}. ${advice}`
    throw new LogError('TOO_LARGE', message)
  }

  /** Replaces the errors of the rules, whose advice is meant for the author of a state machine. */
  #change(what: string, work: () => unknown): void {
    try {
      work()
    } catch (error) {
      this.#limits.signal?.throwIfAborted()
      if (!(error instanceof LogError)) throw error
      const { code, cause } = error
      if (code === 'UNSUITABLE') throw this.#noStore()
      if (cause instanceof LogError) throw cause
      if (code !== 'FAILED' || !(cause instanceof Error)) throw error
      const message = `Cannot load the store ${this.#source.name}: ${what} is not valid (${cause.message}). Restore a backup`
      throw new LogError('CORRUPT', message, cause)
    }
  }

  #noStore(): LogError {
    const message = `Cannot read the rows of ${this.#source.name}: it is no store. 'highwater log describe' shows its records`
    return new LogError('UNSUITABLE', message)
  }
}

function isDeleted(error: unknown): boolean {
  return error instanceof LogError && error.code === 'OUT_OF_RANGE'
}
