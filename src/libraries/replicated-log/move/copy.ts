/** Copies the records, snapshots and readers of one log to another, whichever of them is on a cluster. */
import { LogError } from '#storage/log'
import { haveSameBytes, keepNothing } from '#libraries/state-machine'
import type {
  LogRecord,
  ReadSnapshot,
  RecordInput,
  Retention,
  SnapshotData,
  SnapshotReader,
} from '#libraries/state-machine'

/** Records are written in groups of about this size, which fit the default batch size of both logs. */
const GROUP_BYTES = 512 * 1024
/** At least what a record takes in a batch, beside its key, value and headers. */
const RECORD_OVERHEAD_BYTES = 64

/** One side of a move. */
export interface Side {
  readonly log: {
    readonly start: number
    readonly end: number
    /** Some records from this offset on. None at the end. */
    read(offset: number): Promise<LogRecord[]>
    saveSnapshotData(offset: number, data: SnapshotData): Promise<void>
  }
  readonly retention: Retention
  /** Commits the records, of which the first must get this offset. */
  append(records: readonly RecordInput[], offset: number): Promise<unknown>
  /** The newest undamaged snapshot up to that offset. */
  snapshotUpTo<T>(offsetMax: number, reader: SnapshotReader<T>): Promise<ReadSnapshot<T> | null>
}

export interface Copied {
  readonly start: number
  readonly end: number
  readonly snapshotOffsets: readonly number[]
}

/**
 * Goes on at the target's end, which must lie within the source. Then reads both again and compares
 * them, because an earlier run may have written that part. Rejects with LogError.
 */
export async function copyLog(source: Side, target: Side): Promise<Copied> {
  let offset = target.log.end
  for await (const group of inGroups(chunksOf(source, offset))) {
    await target.append(group.map(inputOf), offset)
    offset += group.length
  }
  // The readers come first, because those with results keep the target from removing old snapshots.
  await target.retention.copyFrom(source.retention)
  const snapshotOffsets: number[] = []
  for (let max = source.log.end; ;) {
    const snapshot = await source.snapshotUpTo(max, keepNothing)
    if (snapshot === null) break
    snapshotOffsets.unshift(snapshot.offset)
    max = snapshot.offset - 1
  }
  for (const at of snapshotOffsets)
    await readAt(source, at, (data) => target.log.saveSnapshotData(at, data))
  await compare(source, target)
  const newest = snapshotOffsets.at(-1)
  if (newest !== undefined) {
    const isWhole = await readAt(source, newest, (original) =>
      readAt(target, newest, (copy) => haveSameBytes(original, copy)),
    )
    if (!isWhole) throw differs(newest)
  }
  const { start, end } = target.log
  return { start, end, snapshotOffsets }
}

/** Rejects with LogError FAILED unless the snapshot at this offset is whole. */
async function readAt<T>(side: Side, offset: number, reader: SnapshotReader<T>): Promise<T> {
  const found = await side.snapshotUpTo(offset, (snapshot) =>
    snapshot.offset === offset ? reader(snapshot) : Promise.reject(differs(offset)),
  )
  if (found === null) throw differs(offset)
  return found.data
}

/** Not record by record, because an `await` for each would take most of a move's time. */
async function* chunksOf({ log }: Side, from: number): AsyncGenerator<LogRecord[], void> {
  for (let offset = from; ;) {
    const records = await log.read(offset)
    const last = records.at(-1)
    if (last === undefined && offset < log.end) throw differs(offset)
    if (last === undefined) return
    yield records
    offset = last.offset + 1
  }
}

async function* inGroups(chunks: AsyncIterable<LogRecord[]>): AsyncGenerator<LogRecord[]> {
  let group: LogRecord[] = []
  let groupBytes = 0
  for await (const records of chunks) {
    for (const record of records) {
      const sizeBytes = record.headers.reduce((sum, it) => sum + sizeOf(it), sizeOf(record))
      if (group.length > 0 && groupBytes + sizeBytes > GROUP_BYTES) {
        yield group
        group = []
        groupBytes = 0
      }
      group.push(record)
      groupBytes += sizeBytes
    }
  }
  if (group.length > 0) yield group
}

function sizeOf({ key, value }: LogRecord | LogRecord['headers'][number]): number {
  return RECORD_OVERHEAD_BYTES + (key?.length ?? 0) + (value?.length ?? 0)
}

function inputOf({ key, value, headers, timestampMs }: LogRecord): RecordInput {
  return { key, value, headers, timestampMs }
}

async function compare(source: Side, target: Side): Promise<void> {
  const chunks = chunksOf(target, source.log.start)
  let copies: LogRecord[] = []
  let index = 0
  const readCopies = async (): Promise<void> => {
    copies = (await chunks.next()).value ?? []
    index = 0
  }
  for await (const records of chunksOf(source, source.log.start)) {
    for (const record of records) {
      if (index === copies.length) await readCopies()
      if (!isSameRecord(record, copies[index++])) throw differs(record.offset)
    }
  }
  if (index === copies.length) await readCopies()
  if (index < copies.length) throw differs(source.log.end)
}

function isSameRecord(record: LogRecord, copy: LogRecord | undefined): boolean {
  return (
    record.offset === copy?.offset &&
    record.timestampMs === copy.timestampMs &&
    isSame(record.key, copy.key) &&
    isSame(record.value, copy.value) &&
    record.headers.length === copy.headers.length &&
    record.headers.every(({ key, value }, index) => {
      const other = copy.headers[index]
      return key === other?.key && isSame(value, other.value)
    })
  )
}

function isSame(a: Buffer | null, b: Buffer | null): boolean {
  return a === null || b === null ? a === b : a.equals(b)
}

function differs(offset: number): LogError {
  const message = `Cannot finish the move: the copy differs at offset ${offset}. Run the command again. If that fails too, run it with --cancel, remove the copy, and begin anew`
  return new LogError('FAILED', message)
}
