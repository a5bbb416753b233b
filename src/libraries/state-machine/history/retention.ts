/**
 * Decides how far a log is trimmed after a snapshot. A trim keeps the changes that are younger than
 * `keepChangesMs`, and the changes that a named reader has yet to read, unless that reader lags by
 * more than `readerLagMax`. The embedded and the replicated log differ only in their
 * {@link RetentionStorage}.
 */
import { assert, randomUuid } from '#foundation/base'
import { sleep, withProcessKeptAlive } from '#foundation/io'
import { ignoreLogError, KeyedQueue, LogError } from '#storage/log'
import { keepNothing } from '../encoding/snapshot-data.ts'
import type { LogEvent, LogIo } from '../log/options.ts'
import type { EraseOptions, HistoryOptions, ReaderStatus } from './contracts.ts'
import { HeldBytes } from './held-bytes.ts'
import { listedResultsStart, resultsStartOf } from './snapshot-source.ts'
import type { SnapshotSource } from './snapshot-source.ts'
import { isFurther, RetentionTable, SETTING_NAMES, settingsEntry, UNLIMITED } from './table.ts'
import type { Entry, ReaderPosition, Settings } from './table.ts'

/** While a reader of this name exists, no record and no snapshot is deleted. */
export const DISPUTE = 'highwater.diverged'
const READERS_MAX = 1_000
const ERASE_WAIT_MS = 10_000
const ERASE_POLL_MS = 250
const ROOM_PAUSE_MS = 1_000

/** Its calls reject with LogError. */
export interface RetentionStorage {
  /** The log's path or quoted name, for messages. */
  readonly label: string
  readonly io: Pick<LogIo, 'clock' | 'entropy'>
  /** As of the opening, or the last {@link refresh} or {@link append}. */
  readonly table: RetentionTable
  readonly snapshots: SnapshotSource
  /** Reads what other programs have stored. */
  refresh(): Promise<void>
  /** Resolves when the entries are durable. The table may lack new progress until a refresh. */
  append(entries: readonly Entry[]): Promise<void>
  bounds(): Promise<{ readonly start: number; readonly end: number }>
  /** The offset of the first record that is not older, or else the log's end. */
  offsetAt(timeMs: number): Promise<number>
  trim(offset: number): Promise<unknown>
  /**
   * The offset of a state machine's snapshot before the newest, which it has just read whole. 0 if
   * there is none above the log's start.
   */
  olderSnapshot(): Promise<number>
  /** Frees the space of the snapshots below the log's start. This works on a full disk. */
  freeSnapshots(): Promise<void>
  /** False if unknown. */
  isDiskNearlyFull(): boolean
  /** If `work` meets a full disk, calls `makeRoom` once. `work` then goes on, or is repeated. */
  withRoom(work: () => Promise<void>, makeRoom: () => Promise<void>): Promise<void>
  report(event: LogEvent): void
}

/** Gets a reader's stored offset, if any, and returns the new one. It may throw. */
export type ChoosePosition = (
  stored: number | undefined,
  bounds: { start: number; end: number },
) => number

/**
 * Keeps a log's named readers, and trims the log. Its calls run one at a time, and reject with
 * LogError.
 */
export class Retention {
  readonly storage: RetentionStorage
  readonly heldBytes: HeldBytes
  /** The names of the readers that this program has used since it opened the log. */
  readonly usedNames = new Set<string>()
  #roomDueMs = -Infinity
  /** True while a reader with results is choosing its snapshot, and the table lacks it. */
  #isChoosingSnapshot = false
  #registrationCount = 0
  readonly #queue = new KeyedQueue()
  /** The last event about each reader that lags, by its id, so that each is reported once. */
  #reported = new Map<string, string>()

  constructor(storage: RetentionStorage) {
    this.storage = storage
    this.heldBytes = new HeldBytes(storage)
  }

  /** True if the log has named readers, as far as this instance knows. */
  get hasReaders(): boolean {
    return this.storage.table.readers.size > 0
  }

  /** True if one of those readers gets results. */
  get hasResultReaders(): boolean {
    return (
      this.#isChoosingSnapshot || [...this.storage.table.readers.values()].some((it) => it.results)
    )
  }

  /**
   * From which offset the snapshots and records must stay, so that the readers can replay their results.
   * That is at most `offsetMax`, where a snapshot stays anyway. It does not refresh the table.
   */
  async replayStart(
    offsetMax: number,
    { readers, settings } = this.storage.table,
  ): Promise<number> {
    const positions = [...readers.values()]
      .filter((it) => it.results && offsetMax - it.offset <= settings.readerLagMax)
      .map((it) => it.offset)
    const lowest = Math.min(...positions)
    if (this.#isChoosingSnapshot) return 0
    if (lowest >= offsetMax) return offsetMax
    const registrationCount = this.#registrationCount
    const snapshot = await this.storage.snapshots.read(0, lowest, keepNothing)
    // A reader that has come during that read may need an earlier snapshot.
    if (this.#registrationCount !== registrationCount) return 0
    return snapshot?.offset ?? Math.min(offsetMax, (await this.storage.bounds()).start)
  }

  /**
   * Runs `open`, and stores the program's `keepChangesMs` and `readerLagMax` around it. A higher
   * value is stored first, because `open` may trim. A lower one is stored only if `open` succeeds,
   * so that a program which is refused causes no deletion.
   */
  async configureAround(options: HistoryOptions, open: () => Promise<void>): Promise<void> {
    await this.#configure(options, { onlyHigher: true })
    await open()
    await this.#configure(options)
    if (this.storage.isDiskNearlyFull()) await this.makeRoom().catch(ignoreLogError)
  }

  async #configure(options: HistoryOptions, { onlyHigher = false } = {}): Promise<void> {
    const changes = SETTING_NAMES.flatMap((name) => {
      const stored = this.storage.table.settings[name]
      const value = Math.min(options[name] ?? stored, UNLIMITED)
      return value > stored || (value < stored && !onlyHigher) ? [[name, value]] : []
    })
    if (changes.length === 0) return
    const entry = settingsEntry(Object.fromEntries(changes) as Partial<Settings>)
    await this.#inTurn(() => (onlyHigher ? this.storage.append([entry]) : this.#giveUp(entry)))
  }

  /**
   * Deletes the records below `offsetMax` that nobody needs. Resolves with false if the old
   * snapshots must stay too.
   */
  trim(offsetMax: number): Promise<boolean> {
    return this.#withTable((table) => this.#trim(table, offsetMax))
  }

  async #trim(table: RetentionTable, offsetMax: number): Promise<boolean> {
    let offset = await this.#firstNeeded(table, offsetMax)
    if (offset > 0 && this.hasResultReaders)
      offset = Math.min(offset, await this.replayStart(offsetMax, table))
    const mayPass = ({ name, offset: position }: ReaderPosition): boolean =>
      name !== DISPUTE && (position >= offset || offsetMax - position > table.settings.readerLagMax)
    assert(
      offset <= 0 || (offset <= offsetMax && [...table.readers.values()].every(mayPass)),
      'A trim stops at the snapshot, at each reader within the limit, and during a dispute',
    )
    // Report first, so that a crash cannot hide the loss.
    this.#reportLag(table, offsetMax, offset)
    if (offset > 0) await this.storage.trim(offset)
    return !table.readers.has(DISPUTE)
  }

  async #firstNeeded({ settings, readers }: RetentionTable, offsetMax: number): Promise<number> {
    const { storage } = this
    if (readers.has(DISPUTE)) return 0
    let offset = offsetMax
    if (settings.keepChangesMs > 0) {
      const timeMs = Math.floor(storage.io.clock.wallMs() - settings.keepChangesMs)
      offset = timeMs <= 0 ? 0 : Math.min(offset, await storage.offsetAt(timeMs))
    }
    // A reader's lag is measured up to the snapshot, which was chosen before the positions were
    // read. The log's end would be unfair: it may have moved far since then, if this instance was
    // paused.
    for (const reader of readers.values()) {
      const isAwaited = offsetMax - reader.offset <= settings.readerLagMax
      if (isAwaited) offset = Math.min(offset, reader.offset)
    }
    return offset
  }

  /**
   * Call it when a full disk has refused a state machine's write. No snapshot falls due then, so
   * this trims what is no longer held, in the background. If that fails, the next such write tries
   * again.
   */
  onDiskFull(): void {
    const { clock } = this.storage.io
    if (clock.monotonicMs() < this.#roomDueMs) return
    this.#roomDueMs = Infinity
    void this.makeRoom()
      .catch(ignoreLogError)
      .finally(() => (this.#roomDueMs = clock.monotonicMs() + ROOM_PAUSE_MS))
  }

  /** Repeats the trim that followed a state machine's last snapshot. */
  makeRoom(): Promise<void> {
    return this.#inTurn(() => this.#makeRoom())
  }

  /** @param pending entries that count as if they were stored */
  async #makeRoom(...pending: Entry[]): Promise<void> {
    const { storage } = this
    const readTable = async (): Promise<RetentionTable> => {
      await storage.refresh()
      return new RetentionTable([...storage.table.entries, ...pending])
    }
    // Reading a snapshot is costly, so first see whether anything can go.
    const { start, end } = await storage.bounds()
    if ((await this.#firstNeeded(await readTable(), end)) > start) {
      const offsetMax = await storage.olderSnapshot()
      if (offsetMax > start) await this.#trim(await readTable(), offsetMax)
    }
    // Free old snapshots even if nothing was trimmed here: an operator may have trimmed, or an
    // instance that crashed before it freed them.
    if (!storage.table.readers.has(DISPUTE)) await storage.freeSnapshots()
  }

  /**
   * Stores a reader's removal or a lower setting. If the disk has no room for that entry, the
   * changes that it releases are deleted first.
   */
  async #giveUp(entry: Entry): Promise<void> {
    const { storage } = this
    await storage.withRoom(
      () => storage.append([entry]),
      () => this.#makeRoom(entry),
    )
    if (storage.isDiskNearlyFull()) await this.#makeRoom().catch(ignoreLogError)
  }

  /**
   * Runs an erasure, which must store snapshots. If the disk has no room for them, the changes
   * before the second newest snapshot are deleted first.
   */
  withRoomToErase(options: EraseOptions, erase: () => Promise<void>): Promise<void> {
    return this.storage.withRoom(erase, async () => {
      const offset = await this.storage.olderSnapshot()
      if (offset === 0) return
      await this.awaitErasable(offset, options)
      await this.trimForErasure(offset, options)
      await this.storage.freeSnapshots()
    })
  }

  /**
   * Waits until the readers have reached `offset`. Unless forced, rejects with BUSY if anything holds
   * the changes below it.
   *
   * @param updateReaders runs before each look at the readers, and may throw to end the wait
   * @param isAwaited chooses the readers by their names. Default: all
   */
  async awaitErasable(
    offset: number,
    { force = false, waitMs = ERASE_WAIT_MS }: EraseOptions,
    updateReaders?: () => Promise<void>,
    isAwaited?: (name: string) => boolean,
  ): Promise<void> {
    const { label, io } = this.storage
    if (typeof force !== 'boolean' || typeof waitMs !== 'number' || !(waitMs >= 0)) {
      const message = `Cannot erase ${label}: force must be true or false, and waitMs a number from 0`
      throw new LogError('INVALID', message)
    }
    const deadlineMs = io.clock.monotonicMs() + waitMs
    for (;;) {
      await updateReaders?.()
      const { lasting, readers } = await this.#withTable(() => this.#holdsBelow(offset, isAwaited))
      const isLate = io.clock.monotonicMs() >= deadlineMs
      if (!force) this.#refuseErasure(isLate ? [...lasting, ...readers] : lasting)
      if (readers.length === 0 || isLate) return
      await withProcessKeptAlive(() => sleep(io.clock, ERASE_POLL_MS))
    }
  }

  /** Deletes all records below `offset`. Unless forced, rejects with BUSY if anything holds them. */
  trimForErasure(offset: number, { force }: EraseOptions): Promise<void> {
    const { storage } = this
    return this.#withTable(async () => {
      const { lasting, readers } = await this.#holdsBelow(offset)
      if (!force) this.#refuseErasure([...lasting, ...readers])
      for (const reader of readers) {
        const message = `${storage.label} is erased by force, although ${reader}`
        storage.report({ level: 'error', event: 'log.reader.lost', message })
      }
      await storage.trim(offset)
    })
  }

  async #holdsBelow(
    offset: number,
    isAwaited = (_name: string): boolean => true,
  ): Promise<{ lasting: string[]; readers: string[] }> {
    const { storage } = this
    const { settings, readers } = storage.table
    const { start } = await storage.bounds()
    const lasting = readers.has(DISPUTE)
      ? [`its instances have diverged (reader '${DISPUTE}')`]
      : []
    if (start >= offset) return { lasting, readers: [] }
    if (settings.keepChangesMs > 0) {
      const timeMs = Math.floor(storage.io.clock.wallMs() - settings.keepChangesMs)
      const kept = timeMs <= 0 ? start : await storage.offsetAt(timeMs)
      if (kept < offset) lasting.push(`keepChangesMs keeps the changes from offset ${kept} on`)
    }
    const behind = [...readers.values()].filter(
      (it) => it.name !== DISPUTE && it.offset < offset && isAwaited(it.name),
    )
    const describe = (reader: ReaderPosition): string =>
      `the reader '${reader.name}' has not passed offsets ${reader.offset} to ${offset - 1}`
    return { lasting, readers: behind.map(describe) }
  }

  #refuseErasure(holds: readonly string[]): void {
    if (holds.length === 0) return
    const message = `Cannot erase ${this.storage.label}: ${holds.join('; ')}. With force: true, those changes are deleted too`
    throw new LogError('BUSY', message)
  }

  /** Stops all trimming, after two instances of a state machine have differed. */
  async holdForDispute(): Promise<void> {
    await this.register(DISPUTE, (stored, { start }) => stored ?? start)
  }

  /**
   * Creates or moves a reader, and resolves with its position.
   *
   * @param results if true, `choose` gets the start of the results. Default: as stored
   */
  register(name: string, choose: ChoosePosition, results?: boolean): Promise<ReaderPosition> {
    return this.#inTurn(async () => {
      this.#isChoosingSnapshot = results === true
      this.#registrationCount += 1
      try {
        const position = await this.#register(name, choose, results)
        this.usedNames.add(name)
        return position
      } finally {
        this.#isChoosingSnapshot = false
      }
    })
  }

  async #register(
    name: string,
    choose: ChoosePosition,
    results: boolean | undefined,
  ): Promise<ReaderPosition> {
    const { storage } = this
    // Each repetition means that another program has changed the reader meanwhile.
    for (;;) {
      // Read the log's start before the reader's position, and its end afterwards. All three only
      // grow, so a valid position then lies between the two.
      let { start } = await storage.bounds()
      if (results) start = await resultsStartOf(storage.snapshots, start)
      await storage.refresh()
      const { end } = await storage.bounds()
      const known = storage.table.readers.get(name)
      const offset = choose(known?.offset, { start, end })
      if (known !== undefined && offset >= known.offset) {
        if (results !== undefined && results !== (known.results ?? false)) {
          // Keep the reader's id, so that the instances which have it open can go on.
          await storage.append([
            { ...this.#readerEntry(name, offset, known, results), id: known.id },
          ])
          continue
        }
        if (offset > known.offset) await storage.append([{ type: 'progress', ...known, offset }])
        return { ...known, offset }
      }
      if (known === undefined && storage.table.readers.size >= READERS_MAX && name !== DISPUTE) {
        const message = `Cannot create the reader '${name}': ${storage.label} has ${READERS_MAX} already, which is the limit. See removeReader`
        throw new LogError('INVALID', message)
      }
      const entry = this.#readerEntry(name, offset, known, results)
      await storage.append([entry])
      if (storage.table.readers.get(name)?.id === entry.id) return { name, id: entry.id, offset }
    }
  }

  /** Resolves with false if the reader was removed or moved back meanwhile. */
  advance(position: ReaderPosition): Promise<boolean> {
    return this.#withTable(async ({ readers }) => {
      const known = readers.get(position.name)
      if (known?.id !== position.id) return false
      if (isFurther(position, known)) {
        await this.storage.append([{ type: 'progress', ...position }])
      }
      return true
    })
  }

  remove(name: string): Promise<boolean> {
    return this.#withTable(async ({ readers }) => {
      const replaces = readers.get(name)?.id
      if (replaces !== undefined) await this.#giveUp({ type: 'removal', name, replaces })
      return replaces !== undefined
    })
  }

  async list(): Promise<ReaderStatus[]> {
    const { start, end } = await this.storage.bounds()
    const resultsStart = this.hasResultReaders
      ? listedResultsStart(await this.storage.snapshots.offsets(), start)
      : start
    return this.#withTable(async (table) => table.statuses(start, end, resultsStart))
  }

  /**
   * Moves back the readers that are beyond the log's end, as after a restore. Call it before the
   * first append, because they would pass over the new records at those offsets.
   */
  rewindToEnd(): Promise<void> {
    const { storage } = this
    return this.#withTable(async ({ readers }) => {
      const { end } = await storage.bounds()
      for (const reader of [...readers.values()].filter((it) => it.offset > end)) {
        const { name, offset } = reader
        await storage.append([this.#readerEntry(name, end, reader)])
        const message = `The reader '${name}' had reached offset ${offset}, but ${storage.label} now ends at ${end}, so it goes on there. It has seen changes that the log no longer has`
        storage.report({ level: 'warn', event: 'log.reader.rewound', message })
      }
    })
  }

  /** Takes over the settings and readers of the log that is moving here. */
  async copyFrom(source: Retention): Promise<void> {
    const { settings, readers } = await source.#withTable(async (table) => table)
    await this.#configure(settings)
    for (const { name } of await this.list()) if (!readers.has(name)) await this.remove(name)
    for (const { name, offset, results = false, handledLast } of readers.values()) {
      const { id } = await this.register(name, () => offset, results)
      if (handledLast !== undefined) await this.advance({ name, id, offset, handledLast })
    }
  }

  /** Stores all positions again, so that their earlier entries can be deleted. */
  repeatProgress(): Promise<void> {
    return this.#inTurn(async () => {
      const readers = [...this.storage.table.readers.values()]
      if (readers.length === 0) return
      await this.storage.append(readers.map((reader) => ({ type: 'progress', ...reader })))
    })
  }

  /** Resolves when no call is running. */
  idle(): Promise<void> {
    return this.#queue.idle()
  }

  #inTurn<T>(work: () => Promise<T>): Promise<T> {
    return this.#queue.run('', work)
  }

  #withTable<T>(work: (table: RetentionTable) => Promise<T>): Promise<T> {
    return this.#inTurn(async () => {
      await this.storage.refresh()
      return work(this.storage.table)
    })
  }

  #readerEntry(
    name: string,
    offset: number,
    replaced: ReaderPosition | undefined,
    results = replaced?.results ?? false,
  ) {
    const id = randomUuid((size) => this.storage.io.entropy.randomBytes(size))
    return {
      type: 'reader',
      name,
      id,
      offset,
      replaces: replaced?.id ?? null,
      ...(results && { results }),
    } as const
  }

  #reportLag(table: RetentionTable, offsetMax: number, newStart: number): void {
    const { label } = this.storage
    const { readerLagMax } = table.settings
    const reported = new Map<string, string>()
    for (const { name, id, offset } of table.readers.values()) {
      const report = (event: LogEvent): void => {
        if (this.#reported.get(id) !== event.event) this.storage.report(event)
        reported.set(id, event.event)
      }
      const lag = `The reader '${name}' of ${label} is ${offsetMax - offset} changes behind the snapshots, and readerLagMax is ${readerLagMax}`
      if (name === DISPUTE) {
        const message = `The log ${label} is not trimmed, because its instances have diverged. When you have settled that, call removeReader('${DISPUTE}')`
        report({ level: 'warn', event: 'log.trim.disputed', message })
      } else if (offset < newStart) {
        const message = `${lag}. It loses the changes at offsets ${offset} to ${newStart - 1}`
        report({ level: 'error', event: 'log.reader.lost', message })
      } else if (offsetMax - offset > readerLagMax / 2) {
        const message = `${lag}. Beyond that it can lose changes. Run it, or call removeReader`
        report({ level: 'warn', event: 'log.reader.lagging', message })
      }
    }
    this.#reported = reported
  }
}
