/** Reads a state machine's log as decoded changes. It never reads ahead of the machine's state. */
import { nodeUtil } from '../node-util.ts'
import { unlessAborted } from '../../../io/index.ts'
import { LogError } from '../../errors.ts'
import type { LogRecord } from '../reading.ts'
import type { OptionCheck, OptionNames } from '../warnings.ts'
import type { ChangesOptions, FollowOptions, StoredChange } from './contracts.ts'

export const FOLLOW_OPTIONS: OptionNames<FollowOptions> = { follow: true, signal: true }
const CHANGES_OPTIONS: OptionNames<ChangesOptions> = { from: true, ...FOLLOW_OPTIONS }

/** What each kind of state machine supplies. Its calls throw LogError. */
export interface ChangeSource {
  /** The log's path or quoted name, for messages. */
  readonly label: string
  readonly log: { readonly start: number; read(offset: number): Promise<LogRecord[]> }
  readonly applied: {
    readonly end: number
    readonly upgrades: ReadonlyArray<{ readonly offset: number }>
    /** Null for a record that `apply` has not got. */
    changeOf(record: LogRecord): Pick<StoredChange<unknown>, 'change' | 'version'> | null
  }
  readonly checkOptions: OptionCheck
  /** Applies all that is confirmed. */
  sync(): Promise<void>
  /** Waits until the record at `offset` is applied, or the signal fires. It may end earlier. */
  waitFor(offset: number, signal: AbortSignal): Promise<unknown>
  /** The offset of the first record that is not older, or else the log's end. */
  offsetAt(timeMs: number): Promise<number>
}

export class ChangeFeed<Change> {
  readonly source: ChangeSource
  /** One for each iteration that is waiting for the source. */
  readonly #waits = new Set<AbortController>()
  #isClosed = false

  constructor(source: ChangeSource) {
    this.source = source
  }

  changes(options: ChangesOptions = {}): AsyncGenerator<StoredChange<Change>, void, undefined> {
    checkIsObject('changes', options)
    this.source.checkOptions('changes', options, CHANGES_OPTIONS)
    return this.read(options)
  }

  /** @param onPassed is told each offset that has no change */
  async *read(
    { from, follow = false, signal }: ChangesOptions,
    onPassed?: (offset: number) => void,
  ): AsyncGenerator<StoredChange<Change>, void, undefined> {
    const { source } = this
    const { applied } = source
    try {
      await this.#call(signal, follow, () => source.sync())
      const offsetEnd = follow ? Infinity : applied.end
      let next = await this.#call(signal, follow, () => this.offsetOf(from))
      if (typeof from === 'number' && from > applied.end) {
        const message = `Cannot read the changes of ${source.label} from offset ${from}: they end at ${applied.end}`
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
        for (const record of await this.#call(signal, follow, () => this.#recordsAt(next))) {
          const { offset, timestampMs } = record
          if (offset >= Math.min(offsetEnd, applied.end)) break
          this.throwIfOver(signal)
          if (offset !== next) throw this.#missing(next)
          next += 1
          const found = applied.changeOf(record)
          if (found === null) onPassed?.(offset)
          else yield { offset, timestampMs, version: found.version, change: found.change as Change }
        }
      }
    } catch (error) {
      const isEnd = error instanceof LogError && ['CLOSED', 'ABORTED'].includes(error.code)
      if (!(isEnd && follow)) throw error
    }
  }

  /** Snapshots list the upgrades, so this is known of a deleted record too. */
  isUpgrade(offset: number): boolean {
    return this.source.applied.upgrades.some((upgrade) => upgrade.offset === offset)
  }

  /** Rejects with LogError, such as INVALID. */
  async offsetOf(from: ChangesOptions['from']): Promise<number> {
    const { source } = this
    if (from === undefined) return source.log.start
    if (isOffset(from)) return from
    if (nodeUtil().types.isDate(from) && !Number.isNaN(from.getTime())) {
      return Math.max(await source.offsetAt(Math.max(0, from.getTime())), source.log.start)
    }
    const message = `Cannot read the changes of ${source.label}: from is ${String(from)}, need an offset or a Date`
    throw new LogError('INVALID', message)
  }

  /** Ends all iterations. */
  close(): void {
    this.#isClosed = true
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

  async #recordsAt(offset: number): Promise<LogRecord[]> {
    const { log, label } = this.source
    const records = await log.read(offset).catch((error: unknown) => {
      if (!(error instanceof LogError && error.code === 'OUT_OF_RANGE')) throw error
      throw offset < log.start ? deletedError(label, offset, log.start) : error
    })
    if (records[0]?.offset !== offset) throw this.#missing(offset)
    return records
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

export function isOffset(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0
}

/** `log.iterate` takes a bare offset, so a caller may well pass one. Throws LogError INVALID. */
export function checkIsObject(call: string, options: unknown): void {
  if (typeof options === 'object' && options !== null && !nodeUtil().types.isDate(options)) return
  throw new LogError(
    'INVALID',
    `Cannot call ${call} with ${String(options)}: need an object of options`,
  )
}

export function deletedError(label: string, offset: number, start: number, advice = ''): LogError {
  const message = `Cannot read ${label}: the changes at offsets ${offset} to ${start - 1} are deleted. See keepChangesMs and readerLagMax${advice}`
  return new LogError('OUT_OF_RANGE', message)
}
