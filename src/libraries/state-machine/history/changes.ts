/** Reads a state machine's log as decoded changes. It never reads ahead of the machine's state. */
import { crc32c } from '#foundation/base'
import type { OptionNames } from '#foundation/base'
import { unlessAborted } from '#foundation/io'
import { LogError } from '#storage/log'
import { AppliedState } from '../applied-state.ts'
import { checkOptions } from '../check-options.ts'
import type { LogRecord } from '../log/records.ts'
import { nodeUtil } from '../node-util.ts'
import type { ChangesOptions, ChangeWithResult, FollowOptions, StoredChange } from './contracts.ts'
import { Replay } from './replay.ts'
import type { ReplaySource } from './replay.ts'
import { noResultsError, resultsStartOf } from './snapshot-source.ts'

export const FOLLOW_OPTIONS: OptionNames<FollowOptions> = { follow: true, signal: true }
const CHANGES_OPTIONS: OptionNames<ChangesOptions> = {
  from: true,
  results: true,
  ...FOLLOW_OPTIONS,
}

/** What each kind of state machine supplies. Its calls throw LogError. */
export interface ChangeSource extends ReplaySource {
  readonly log: { readonly start: number; read(offset: number): Promise<LogRecord[]> }
  readonly applied: {
    readonly end: number
    readonly upgrades: ReadonlyArray<{ readonly offset: number }>
    /** Null for a record that `apply` has not got. */
    changeOf(record: LogRecord): Pick<StoredChange<unknown>, 'change' | 'version'> | null
  }
  /** Applies all that is confirmed. */
  sync(): Promise<void>
  /** Waits until the record at `offset` is applied, or the signal fires. It may end earlier. */
  waitFor(offset: number, signal: AbortSignal): Promise<unknown>
  /** The offset of the first record that is not older, or else the log's end. */
  offsetAt(timeMs: number): Promise<number>
}

/**
 * An iteration over changes. They have a `result` only with the option `results`, as the public
 * overloads say.
 */
export type Changes<Change, Result> = AsyncGenerator<
  ChangeWithResult<Change, Result>,
  void,
  undefined
>

export class ChangeFeed<Change, Result = unknown> {
  readonly source: ChangeSource
  /**
   * Has a controller for each iteration that is waiting for the source, so that `close` can end the
   * wait.
   */
  readonly #waits = new Set<AbortController>()
  #isClosed = false
  readonly #keepsReplay: boolean
  /**
   * The replay that the last iteration has left. A named reader that polls continues it, and need
   * not load a snapshot each time.
   */
  #idleReplay: Replay | null = null

  constructor(source: ChangeSource, { keepsReplay = false } = {}) {
    this.#keepsReplay = keepsReplay
    this.source = source
  }

  changes(options: ChangesOptions = {}): Changes<Change, Result> {
    checkOptions('call changes', options, CHANGES_OPTIONS)
    this.checkResultsOption(options.results)
    return this.read(options)
  }

  /** @param onPassed is told each offset that has no change */
  async *read(
    { from, follow = false, signal, results }: ChangesOptions,
    onPassed?: (offset: number) => void,
  ): Changes<Change, Result> {
    const { source } = this
    const { applied } = source
    let replay = results ? this.#takeReplay() : null
    try {
      await this.#call(signal, follow, () => source.sync())
      const offsetEnd = follow ? Infinity : applied.end
      let next = await this.#call(signal, follow, () => this.offsetOf(from, results))
      if (typeof from === 'number' && from > applied.end) {
        const message = `Cannot read the changes of ${source.label} from offset ${from}: they end at ${applied.end}. To begin at a time, pass a Date`
        throw new LogError('OUT_OF_RANGE', message)
      }
      while (next < offsetEnd) {
        if (next >= applied.end) {
          await this.#call(signal, follow, (stop) => source.waitFor(next, stop))
          continue
        }
        if (this.isUpgrade(next)) {
          onPassed?.(next)
          next += 1
          continue
        }
        if (replay !== null && replay.end !== next)
          await this.#call(signal, follow, async (stop) => replay?.seek(next, stop))
        for (const record of await this.#call(signal, follow, () => this.#recordsAt(next))) {
          const { offset, timestampMs } = record
          if (offset >= Math.min(offsetEnd, applied.end)) break
          this.throwIfOver(signal)
          next += 1
          const found = applied.changeOf(record)
          const outcome = replay && { result: replay.apply(record) }
          // If a snapshot follows this change, compare the replay with it before the change is
          // handed out. A reader that acknowledges the change would restart from that snapshot, and
          // never notice a difference.
          if (replay?.isAtSnapshot) await this.#call(signal, follow, async () => replay?.compare())
          if (found === null) onPassed?.(offset)
          else
            yield {
              id: idOf(record),
              offset,
              timestampMs,
              version: found.version,
              change: found.change,
              ...outcome,
            } as ChangeWithResult<Change, Result>
        }
      }
    } catch (error) {
      replay = null
      const isEnd = error instanceof LogError && ['CLOSED', 'ABORTED'].includes(error.code)
      if (!(isEnd && follow)) throw error
    } finally {
      if (this.#keepsReplay && !this.#isClosed) this.#idleReplay = replay
    }
  }

  /** Throws LogError INVALID. */
  checkResultsOption(results: unknown = false): void {
    const { applied, label } = this.source
    if (results === false) return
    if (results === true && applied instanceof AppliedState) return
    const problem =
      results === true
        ? `it was opened without initial and apply. Pass the writer's rules`
        : `results is ${typeof results}, need true or false`
    throw new LogError('INVALID', `Cannot read the results of ${label}: ${problem}`)
  }

  #takeReplay(): Replay {
    const { source } = this
    const idle = this.#idleReplay
    this.#idleReplay = null
    return idle ?? new Replay(source, source.applied as AppliedState, (at) => this.#recordsAt(at))
  }

  /**
   * True if the record at this offset is an upgrade. That is known even after it was deleted,
   * because snapshots list the upgrades.
   */
  isUpgrade(offset: number): boolean {
    return this.source.applied.upgrades.some((upgrade) => upgrade.offset === offset)
  }

  /** Rejects with LogError, such as INVALID. */
  async offsetOf(from: ChangesOptions['from'], results = false): Promise<number> {
    const { source } = this
    if (from === undefined) return this.#start(results)
    if (isOffset(from)) return from
    if (nodeUtil().types.isDate(from) && !Number.isNaN(from.getTime())) {
      return Math.max(
        await source.offsetAt(Math.max(0, from.getTime())),
        await this.#start(results),
      )
    }
    const message = `Cannot read the changes of ${source.label}: from is ${String(from)}, need an offset or a Date`
    throw new LogError('INVALID', message)
  }

  async #start(results: boolean): Promise<number> {
    const { snapshots, log, label } = this.source
    const start = results ? await resultsStartOf(snapshots, log.start) : log.start
    if (start === Infinity) throw noResultsError(label, log.start, start)
    return start
  }

  /** Ends all iterations. */
  close(): void {
    this.#isClosed = true
    this.#idleReplay = null
    for (const wait of this.#waits) wait.abort()
  }

  /** Throws LogError CLOSED, ABORTED. */
  throwIfOver(signal?: AbortSignal): void {
    if (this.#isClosed) {
      const message = `Cannot read the changes of ${this.source.label} after close`
      throw new LogError('CLOSED', message, undefined, false)
    }
    if (signal?.aborted) throw new LogError('ABORTED', 'The call was aborted', signal.reason)
  }

  /** Reads at least one record from `offset` on, and stops before a gap in the offsets. */
  async #recordsAt(offset: number): Promise<LogRecord[]> {
    const { log, label } = this.source
    const records = await log.read(offset).catch((error: unknown) => {
      if (!(error instanceof LogError && error.code === 'OUT_OF_RANGE')) throw error
      throw offset < log.start ? deletedError(label, offset, log.start) : error
    })
    if (records[0]?.offset !== offset) throw this.#missing(offset)
    return records.filter((record, index) => record.offset === offset + index)
  }

  #missing(offset: number): LogError {
    const message = `Cannot read offset ${offset} of ${this.source.label}: the record is missing`
    return new LogError('CORRUPT', message)
  }

  /** The signal and {@link close} end the call at once. */
  async #call<T>(
    signal: AbortSignal | undefined,
    outlastsOutages: boolean,
    work: (stop: AbortSignal) => Promise<T>,
  ): Promise<T> {
    for (;;) {
      this.throwIfOver(signal)
      const wait = new AbortController()
      const abort = (): void => wait.abort()
      this.#waits.add(wait)
      signal?.addEventListener('abort', abort)
      try {
        return await unlessAborted(wait.signal, () => work(wait.signal))
      } catch (error) {
        const isOutage = error instanceof LogError && error.code === 'UNAVAILABLE'
        if (!wait.signal.aborted && !(isOutage && outlastsOutages)) throw error
      } finally {
        this.#waits.delete(wait)
        signal?.removeEventListener('abort', abort)
      }
    }
  }
}

/** Programs store these ids, so the formula is a public promise. */
function idOf({ offset, timestampMs, value }: LogRecord): string {
  return `${offset}-${timestampMs.toString(36)}-${(value ? crc32c(value) : 0).toString(36)}`
}

export function isOffset(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0
}

export function deletedError(label: string, offset: number, start: number, advice = ''): LogError {
  const message = `Cannot read ${label}: the changes at offsets ${offset} to ${start - 1} are deleted. See keepChangesMs and readerLagMax${advice}`
  return new LogError('OUT_OF_RANGE', message)
}
