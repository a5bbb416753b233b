/**
 * The replicated log, a write-ahead log in a cluster's topics: implements the public interface
 * {@link Log}, which documents the members.
 */
import type { Uuid } from '#foundation/base'
import { CoalescingTask, LogError } from '#storage/log'
import type { ClusterClient } from '#client'
import {
  checkOptions,
  dataOf,
  disableWriteMethods,
  keepAll,
  keepNothing,
  outOfRangeError,
  withoutIndex,
} from '#libraries/state-machine'
import type { LogRecord, RecordInput, SnapshotData, StateAt } from '#libraries/state-machine'
import type {
  CallOptions,
  CommitOptions,
  IterateOptions,
  Log,
  LogSettings,
  ReadOptions,
  SaveSnapshotOptions,
  TailOptions,
} from './api.ts'
import {
  CALL_OPTIONS,
  COMMIT_OPTIONS,
  ITERATE_OPTIONS,
  READ_OPTIONS,
  SAVE_SNAPSHOT_OPTIONS,
} from './call-options.ts'
import { eraseFiles } from './erasure.ts'
import { abortable, closed, hasCode } from './errors.ts'
import { Reader } from './partition/reader.ts'
import type { ReaderOptions } from './partition/reader.ts'
import { sync } from './partition/sync.ts'
import { openStorage } from './storage/open.ts'
import type { LogStorage, StorageSettings } from './storage/open.ts'

const WRITE_METHODS = ['commit', 'commitAll', 'truncateBefore', 'erase', 'saveSnapshot']

/** Called for each snapshot that is tried. Its function takes each chunk, and returns what to keep. */
type SnapshotFilter = (offset: number, firstChunk: Buffer) => Promise<(chunk: Buffer) => Buffer>

export class ReplicatedLog implements Log {
  readonly name: string
  readonly #storage: LogStorage
  readonly #beforeTruncation: ((offset: number) => Promise<void>) | undefined
  readonly #syncs: CoalescingTask
  readonly #tails = new Set<Reader>()
  /** Resolves when the snapshots so far have ended, in whichever way. */
  #saved: Promise<unknown> = Promise.resolve()
  #closing: Promise<void> | null = null
  readonly #closed = Promise.withResolvers<void>()

  /** @param beforeTruncation lets a state machine first store a snapshot that covers the offset */
  constructor(storage: LogStorage, beforeTruncation?: (offset: number) => Promise<void>) {
    this.#beforeTruncation = beforeTruncation
    this.name = storage.records.topic.name
    this.#storage = storage
    this.#syncs = new CoalescingTask(() => sync(storage.records))
    if (storage.records.topic.isReadOnly) disableWriteMethods(this, WRITE_METHODS)
  }

  /** The log owns the client, which has all its seams, and ends it. Rejects with LogError. */
  static async open(
    client: ClusterClient,
    name: string,
    settings: LogSettings & Pick<StorageSettings, 'readOnly' | 'rarelyCommits'> = {},
  ): Promise<ReplicatedLog> {
    const storage = await openStorage(client, name, settings)
    return new ReplicatedLog(storage, (offset) => protectMachine(storage, offset))
  }

  get start(): number {
    return this.#storage.records.start
  }

  get end(): number {
    return this.#storage.records.end
  }

  /** No part of {@link Log}. */
  get closed(): Promise<void> {
    return this.#closed.promise
  }

  /** No part of {@link Log}. */
  get topicId(): Uuid {
    return this.#storage.records.topicId
  }

  commit(record: RecordInput, options?: CommitOptions): Promise<number> {
    return this.commitAll([record], withoutIndex(options))
  }

  commitAll(records: readonly RecordInput[], options?: CommitOptions): Promise<number> {
    if (this.#closing !== null) return Promise.reject(closed(this.name))
    try {
      checkOptions('commit', options, COMMIT_OPTIONS)
    } catch (error) {
      return Promise.reject(error)
    }
    return this.#storage.writer.commit(records, options)
  }

  async sync(options?: CallOptions): Promise<void> {
    checkOptions('sync', options, CALL_OPTIONS)
    return this.#call(options, () => this.#syncs.request())
  }

  async read(offset: number, options: ReadOptions = {}): Promise<LogRecord[]> {
    checkOptions('read', options, READ_OPTIONS)
    return this.#call(options, async () => {
      const reader = this.#reader(offset, options)
      if (!(offset < this.end)) await this.sync()
      this.#checkOffset(offset)
      return offset === this.end ? [] : (await reader.read()).flatMap(({ records }) => records)
    })
  }

  async *iterate(
    offset?: number,
    options: IterateOptions = {},
  ): AsyncGenerator<LogRecord, void, undefined> {
    checkOptions('iterate', options, ITERATE_OPTIONS)
    await this.sync({ signal: options.signal })
    const offsetEnd = Math.min(options.offsetEnd ?? Infinity, this.end)
    const reader = this.#reader(offset ?? this.start, options)
    this.#checkOffset(reader.offset)
    while (reader.offset < offsetEnd) {
      for (const { records } of await this.#call(options, () => reader.read())) {
        for (const record of records) if (record.offset < offsetEnd) yield record
      }
    }
  }

  tail(offset = this.end, options: TailOptions = {}): AsyncGenerator<LogRecord, void, undefined> {
    // A program may share these options with an embedded log. Here all records are committed.
    checkOptions('call tail', options, { ...READ_OPTIONS, durable: true })
    return this.#tail(offset, options)
  }

  async *#tail(offset: number, options: TailOptions): AsyncGenerator<LogRecord, void, undefined> {
    const { signal } = options
    const isOver = (): boolean => signal?.aborted === true || this.#closing !== null
    const reader = this.#reader(offset, options)
    this.#tails.add(reader)
    try {
      if (offset > this.end) await this.sync({ signal })
      this.#checkOffset(offset)
      while (!isOver()) {
        for (const { records } of await this.#call(options, () => reader.wait())) {
          for (const record of records) if (!isOver()) yield record
        }
      }
    } catch (error) {
      if (!hasCode(error, 'ABORTED') && !hasCode(error, 'CLOSED')) throw error
    } finally {
      reader.close()
      this.#tails.delete(reader)
    }
  }

  async truncateBefore(offset: number, options?: CallOptions): Promise<number> {
    checkOptions('call truncateBefore', options, CALL_OPTIONS)
    return this.#call(options, async () => {
      await this.sync()
      this.#checkOffset(offset, -Infinity)
      if (this.#beforeTruncation) await this.#beforeTruncation(offset)
      await this.#storage.records.trim(offset)
      return this.start
    })
  }

  async erase(options?: CallOptions): Promise<void> {
    checkOptions('erase', options, CALL_OPTIONS)
    return this.#call(options, async () => {
      await this.#storage.snapshots.dropBelowStart()
      await eraseFiles(this.#storage)
    })
  }

  async saveSnapshot({ offset, data }: StateAt, options: SaveSnapshotOptions = {}): Promise<void> {
    checkOptions('call saveSnapshot', options, SAVE_SNAPSHOT_OPTIONS)
    return this.#call(options, async () => {
      if (!(data instanceof Uint8Array)) {
        const message = `Cannot save a snapshot: its data is ${typeof data}, need a Uint8Array`
        throw new LogError('INVALID', message)
      }
      await this.saveSnapshotData(offset, dataOf(Buffer.from(data)), options)
    })
  }

  /** No part of {@link Log}. Like `saveSnapshot`, for data that nobody changes meanwhile. */
  saveSnapshotData(
    offset: number,
    data: SnapshotData,
    options: SaveSnapshotOptions = {},
  ): Promise<void> {
    const saving = this.#saved.then(() => this.#save(offset, data, options))
    this.#saved = saving.catch(() => undefined)
    return saving
  }

  async loadSnapshot(options?: CallOptions): Promise<StateAt | null> {
    checkOptions('call loadSnapshot', options, CALL_OPTIONS)
    return this.#call(options, async () => {
      const snapshot = await this.#storage.snapshots.load(keepAll)
      return snapshot && { offset: snapshot.offset, data: snapshot.data }
    })
  }

  /** No part of {@link Log}. The snapshot is checked whole, but only what passes the filter is kept. */
  loadFilteredSnapshot(filter: SnapshotFilter): Promise<StateAt | null> {
    return this.#call(undefined, () =>
      this.#storage.snapshots.load(async (snapshot) => {
        const kept: Buffer[] = []
        let keep: ((chunk: Buffer) => Buffer) | undefined
        for await (const chunk of snapshot.chunks())
          kept.push((keep ??= await filter(snapshot.offset, chunk))(chunk))
        return Buffer.concat(kept)
      }),
    )
  }

  close(): Promise<void> {
    return (this.#closing ??= this.#close())
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async #close(): Promise<void> {
    for (const reader of this.#tails) reader.close()
    await Promise.all([this.#storage.writer.settled(), this.#saved])
    // Not awaited: a connection to a paused broker may take its whole timeout to open.
    void this.#storage.records.client.end()
    this.#closed.resolve()
  }

  async #save(
    offset: number,
    data: SnapshotData,
    { truncate }: SaveSnapshotOptions,
  ): Promise<void> {
    const { records, snapshots, commitPermission } = this.#storage
    await commitPermission.check()
    await sync(records)
    this.#checkOffset(offset)
    const reader = this.#reader(offset - 1, { maxBytes: 1 })
    const [last] = offset > this.start ? await reader.read() : []
    const lastEpoch = last?.header.leaderEpoch ?? -1
    await snapshots.save({ offset, lastEpoch, appliedBytes: 0, data }, keepNothing)
    const keptMax = truncate === true ? offset : offset - 1
    await snapshots.trimTo(keptMax, truncate ? 'records too' : 'snapshots')
  }

  #call<T>(options: CallOptions | undefined, work: () => Promise<T>): Promise<T> {
    if (this.#closing !== null) return Promise.reject(closed(this.name))
    return abortable(options?.signal, work)
  }

  #reader(offset: number, options: ReaderOptions): Reader {
    if (Number.isNaN(Math.trunc(options.maxBytes ?? 0))) {
      const message = `Cannot read: maxBytes is ${String(options.maxBytes)}, need a number`
      throw new LogError('INVALID', message)
    }
    return new Reader(this.#storage.records, { offset, lastEpoch: -1 }, options)
  }

  #checkOffset(offset: number, offsetMin = this.start): void {
    if (Number.isSafeInteger(offset) && offset >= offsetMin && offset <= this.end) return
    throw outOfRangeError(offset, this.start, this.end)
  }
}

/** Rejects with LogError INVALID if a state machine needs the records below `offset`. */
async function protectMachine(storage: LogStorage, offset: number): Promise<void> {
  const { records, snapshots } = storage
  if (offset <= records.start || !(await isMachineLog(storage))) return
  const snapshotOffset = (await snapshots.newest())?.offset ?? 0
  if (offset <= snapshotOffset) return
  const message = `Cannot truncate '${records.topic.name}' before offset ${offset}: it belongs to a state machine, and no snapshot has the changes from offset ${snapshotOffset} on. Open it with openStateMachine and call log.truncateBefore, which takes a snapshot first`
  throw new LogError('INVALID', message)
}

export async function isMachineLog({ snapshots, fingerprints }: LogStorage): Promise<boolean> {
  // A plain log applies no bytes.
  const hasApplied = (await snapshots.list()).some(({ appliedBytes }) => appliedBytes > 0)
  return hasApplied || fingerprints.exist()
}
