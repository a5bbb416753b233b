/**
 * Reads a state machine's past changes, and manages its named readers. Implements
 * {@link MachineHistory}, which documents the members.
 */
import type { OptionNames } from '#foundation/base'
import { LogError } from '#storage/log'
import { checkOptions } from '../check-options.ts'
import { ChangeFeed, deletedError, isOffset } from './changes.ts'
import type { Changes, ChangeSource } from './changes.ts'
import type {
  ChangesOptions,
  MachineHistory,
  OpenReaderOptions,
  ReaderStatus,
  ResultReader,
} from './contracts.ts'
import { NamedReader } from './named-reader.ts'
import type { ChoosePosition, Retention } from './retention.ts'
import { noResultsError } from './snapshot-source.ts'
import type { ReaderPosition } from './table.ts'

const OPEN_READER_OPTIONS: OptionNames<OpenReaderOptions> = {
  from: true,
  after: true,
  results: true,
}
/**
 * The names that a program may give a reader. Highwater's own begin with `highwater.` or have a
 * colon.
 */
export const READER_NAME = /^(?!highwater\.)[\w.-]{1,200}$/

export class History<Change, Result = unknown> implements MachineHistory<Change, Result> {
  readonly #feed: ChangeFeed<Change, Result>
  readonly #retention: Retention
  /** The readers that are open or opening. Null if the opening has failed. */
  readonly #readers = new Map<string, Promise<NamedReader<Change, Result> | null>>()

  constructor(
    source: Omit<ChangeSource, 'label' | 'offsetAt' | 'snapshots' | 'clock'>,
    retention: Retention,
  ) {
    const { storage } = retention
    const offsetAt = (timeMs: number) => storage.offsetAt(timeMs)
    const { label, snapshots, io } = storage
    this.#feed = new ChangeFeed({ ...source, label, offsetAt, snapshots, clock: io.clock })
    this.#retention = retention
  }

  changes(options?: ChangesOptions): Changes<Change, Result> {
    return this.#feed.changes(options)
  }

  async openReader(
    name: string,
    options: OpenReaderOptions = {},
  ): Promise<ResultReader<Change, Result>> {
    const { source } = this.#feed
    this.#feed.throwIfOver()
    checkOptions('call openReader', options, OPEN_READER_OPTIONS)
    this.#feed.checkResultsOption(options.results)
    const hasResults = options.results === true
    const label = `the reader '${name}' of ${source.label}`
    const problem = problemOf(name, options)
    if (problem !== null) throw new LogError('INVALID', `Cannot open ${label}: ${problem}`)
    if (this.#readers.has(name)) throw new LogError('BUSY', `Cannot open ${label}: it is open`)
    const forget = (): null => {
      this.#readers.delete(name)
      return null
    }
    const opening = this.#register(name, label, options).then(
      (position) =>
        new NamedReader<Change, Result>(
          { ...source, label },
          this.#retention,
          position,
          hasResults,
          forget,
        ),
    )
    this.#readers.set(name, opening.catch(forget))
    return opening
  }

  async readers(): Promise<ReaderStatus[]> {
    this.#feed.throwIfOver()
    return this.#retention.list()
  }

  async removeReader(name: string): Promise<boolean> {
    this.#feed.throwIfOver()
    await this.#closeReader(name)
    this.#feed.throwIfOver()
    return this.#retention.remove(name)
  }

  /** Ends all iterations, and stores the readers' positions. Call it before the log closes. */
  async close(): Promise<void> {
    this.#feed.close()
    await Promise.all(Array.from(this.#readers.keys(), (name) => this.#closeReader(name)))
    await this.#retention.idle()
  }

  async #closeReader(name: string): Promise<void> {
    const reader = await this.#readers.get(name)
    await reader?.close().catch((error: unknown) => reader.reportFailure(error))
  }

  async #register(
    name: string,
    label: string,
    { from, after, results }: OpenReaderOptions,
  ): Promise<ReaderPosition> {
    const first = from === undefined ? undefined : await this.#feed.offsetOf(from, results)
    const wanted = after === undefined ? undefined : (after?.offset ?? -1) + 1
    const notInLog = (found: string): LogError => {
      const message = `Cannot open ${label}: ${found}. If the log was restored or replaced, rebuild what was made from its changes`
      return new LogError('OUT_OF_RANGE', message)
    }
    const foundMs =
      after?.timestampMs === undefined ? undefined : await this.#timestampAt(after.offset)
    const choose: ChoosePosition = (stored, { start, end }) => {
      if (start === Infinity) throw noResultsError(label, end, start)
      const offset = wanted ?? stored ?? first ?? start
      const hint = offset === from ? '. To begin at a time, pass a Date' : ''
      if (offset > end)
        throw notInLog(`it wants offset ${offset}, and the log ends at ${end}${hint}`)
      // The timestamp proves that the log still has the change that the caller saw last. That
      // change may be missing only if it was trimmed. Otherwise it was lost, and a new change has
      // taken its offset.
      if (foundMs !== after?.timestampMs && (foundMs !== undefined || offset > start))
        throw notInLog(`the log has another change at offset ${offset - 1}`)
      const needed = this.#firstNeeded(name, offset, start)
      if (needed >= start) return needed
      if (results) throw noResultsError(label, needed, start)
      const advice = `. To go on without them, open it with after: { offset: ${start - 1} }`
      throw deletedError(label, needed, start, advice)
    }
    return this.#retention.register(name, choose, results)
  }

  /**
   * The first offset from `offset` on that the reader really needs. Deleted records are skipped if
   * they are known to be no changes, such as upgrades.
   */
  #firstNeeded(name: string, offset: number, start: number): number {
    if (offset >= start) return offset
    const passed = this.#retention.storage.table.readers.get(name)?.passed
    if (passed && passed.start <= offset && offset < passed.end)
      return this.#firstNeeded(name, passed.end, start)
    return this.#feed.isUpgrade(offset) ? this.#firstNeeded(name, offset + 1, start) : offset
  }

  /** Undefined if the log has no record there. */
  async #timestampAt(offset: number): Promise<number | undefined> {
    try {
      return (await this.#feed.source.log.read(offset))[0]?.timestampMs
    } catch (error) {
      if (error instanceof LogError && error.code === 'OUT_OF_RANGE') return undefined
      throw error
    }
  }
}

/** Programs usually read `after` from a database, where a missing row or a column's spelling easily goes wrong. */
function problemOf(name: unknown, options: OpenReaderOptions): string | null {
  const { from, after } = options
  if (typeof name !== 'string' || !READER_NAME.test(name)) {
    return `its name needs 1 to 200 letters, digits, '.', '_' and '-', and must not begin with 'highwater.'`
  }
  if ('after' in options && after === undefined && from === undefined)
    return 'after is undefined. For a database without a position, write after: row ?? null. To keep the stored position, leave the option out'
  if (after === undefined) return null
  const misspelled = Object.keys(after ?? {}).find(
    (key) => key !== 'timestampMs' && /^timestamp_?ms$/i.test(key),
  )
  if (misspelled !== undefined && after?.timestampMs === undefined)
    return `after has the field ${misspelled}, so a restored log would go unnoticed. Pass it as the number timestampMs`
  if (from !== undefined) return 'it takes either from or after'
  const isValid =
    after === null || (isOffset(after.offset) && Number.isInteger(after.timestampMs ?? 0))
  return isValid ? null : 'after needs null, or the offset and timestampMs of a change as numbers'
}
