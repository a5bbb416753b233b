/**
 * Saves, loads and trims a replicated log's snapshots in the topic `NAME.meta`. Each is a series of
 * chunks, and then a manifest. Any number of instances may save, load and trim at once, without a
 * lock: the README says why that is safe.
 */
import { assert, crc32c, inChunksOf, randomUuid } from '#foundation/base'
import { LogError } from '#storage/log'
import { keepNothing, measureSnapshot, readIfWhole } from '#libraries/state-machine'
import type {
  LogEvent,
  LogRecord,
  Retention,
  SnapshotData,
  SnapshotReader,
} from '#libraries/state-machine'
import { hasCode } from '../errors.ts'
import type { Partition } from '../partition/partition.ts'
import { Reader, recordsOf } from '../partition/reader.ts'
import type { Position } from '../partition/reader.ts'
import { sync } from '../partition/sync.ts'
import { Writer } from '../partition/writer.ts'
import { decodeManifest } from './format.ts'
import type { Manifest } from './format.ts'

const CHUNK_BYTES_MAX = 1_000_000
const READ_BYTES = 8 * 1024 * 1024
const UPLOADS_MAX = 3
/** A log has two, unless a dispute or a reader with results keeps more. */
const LISTED_MAX = 20

export interface Snapshot extends Position {
  readonly appliedBytes: number
  readonly data: SnapshotData
}

/** A whole snapshot, and what a {@link SnapshotReader} has made of it. */
type Found<T> = Manifest & { readonly data: T }

/** A manifest, and its own offset in the partition of manifests. */
interface Listed extends Manifest {
  readonly listedAt: number
  readonly storedAtMs: number
  /** False if it might not count for an instance that can read a damaged manifest before it. */
  readonly isCertain: boolean
}

export interface SnapshotPartitions {
  readonly records: Partition
  readonly manifests: Partition
  readonly chunks: Partition
}

export class Snapshots {
  readonly #records: Partition
  readonly #manifests: Partition
  readonly #chunks: Partition
  readonly #manifestWriter: Writer
  readonly #chunkWriter: Writer
  readonly #retention: Retention
  readonly #report: (event: LogEvent) => void
  /** The last damaged manifest that was met. Its chunks lie below `chunksEnd`. */
  #damaged = { listedAt: -1, chunksEnd: 0 }

  constructor(
    partitions: SnapshotPartitions,
    retention: Retention,
    report: (event: LogEvent) => void,
  ) {
    this.#records = partitions.records
    this.#manifests = partitions.manifests
    this.#chunks = partitions.chunks
    this.#manifestWriter = new Writer(partitions.manifests)
    this.#chunkWriter = new Writer(partitions.chunks)
    this.#retention = retention
    this.#report = report
  }

  /**
   * The newest undamaged snapshot from which the log continues; null if the log is whole without
   * one. Rejects with LogError, such as CORRUPT.
   *
   * @param provenEnd of the manifests, if they and then the records were synced a moment ago
   */
  async load<T>(
    reader: SnapshotReader<T>,
    offsetMax = Infinity,
    provenEnd: number | null = null,
  ): Promise<Found<T> | null> {
    for (; ; provenEnd = null) {
      const { listed, listedEnd } = await this.#list(provenEnd !== null)
      const found = await this.#newestOf(
        listed.filter(({ offset }) => offset <= offsetMax),
        reader,
        listedEnd === provenEnd,
      )
      if (found !== null || (this.#records.start === 0 && listed.length === 0)) return found
      // Another instance may have replaced them all meanwhile.
      const { topic, start } = this.#records
      if ((await this.#list()).listed.some(({ listedAt }) => listedAt >= listedEnd)) continue
      if (start === 0) return null
      const message = `Cannot load a snapshot of '${topic.name}': the log starts at ${start}, and no whole snapshot covers what was before. Restore the log from a backup`
      throw new LogError('CORRUPT', message)
    }
  }

  /** Like {@link load}, but null whenever this range has none. */
  async read<T>(
    offsetMin: number,
    offsetMax: number,
    reader: SnapshotReader<T>,
  ): Promise<Found<T> | null> {
    // An erasure may store one again, and remove the one that we are reading.
    for (let triedEnd = 0; ;) {
      const { listed, listedEnd } = await this.#list()
      const untried = listed.filter(
        (it) => it.listedAt >= triedEnd && it.offset >= offsetMin && it.offset <= offsetMax,
      )
      const found = await this.#newestOf(untried, reader)
      if (found !== null || untried.length === 0) return found
      triedEnd = listedEnd
    }
  }

  async offsets(): Promise<number[]> {
    return (await this.#list()).listed.map(({ offset }) => offset)
  }

  /** Removes the data of the snapshots below the log's start. To trim their manifests takes a write. */
  async freeChunks(): Promise<void> {
    const first = (await this.#list()).listed.find(({ offset }) => offset >= this.#records.start)
    if (first?.isCertain !== true) return
    await sync(this.#chunks)
    await this.#chunks.trim(Math.min(first.chunksStart, this.#chunks.end))
  }

  /** Those from which the log continues, the newest first. It reads no data. Rejects with LogError. */
  async list(): Promise<Listed[]> {
    const { listed } = await this.#list()
    await sync(this.#records)
    const continued: Listed[] = []
    for (const manifest of listed.toSorted((a, b) => b.offset - a.offset).slice(0, LISTED_MAX))
      if (await this.#isContinued(manifest)) continued.push(manifest)
    return continued
  }

  /**
   * Stores the snapshot, unless an undamaged one is at its offset. The first one there counts. If that
   * is another's, this resolves with what `readOther` makes of it, and otherwise with null. Rejects with
   * LogError.
   */
  async save<T>(snapshot: Snapshot, readOther: SnapshotReader<T>): Promise<T | null> {
    let ownId: string | null = null
    for (let uploads = 0; ; uploads++) {
      const { listed } = await this.#list()
      for (const manifest of listed.filter((it) => isAt(it, snapshot))) {
        if (manifest.id === ownId) return null
        const other = await this.#read(manifest, readOther)
        if (other !== null) return other.data
      }
      await sync(this.#records)
      if (snapshot.offset < this.#records.start) return null
      if (uploads === UPLOADS_MAX) {
        const message = `Cannot save a snapshot of '${this.#records.topic.name}': others were faster ${UPLOADS_MAX} times`
        throw new LogError('SNAPSHOT_FAILED', message)
      }
      const { name } = this.#records.topic
      ownId = (await measureSnapshot(name, () => this.#upload(snapshot))).id
    }
  }

  /**
   * Waits until another instance has stored a snapshot at or after this one's offset, or the signal fires.
   * True if this one is needless then: the other is later, or has the same checksum.
   */
  async awaitOther(snapshot: Snapshot, signal: AbortSignal): Promise<boolean> {
    const { offset, lastEpoch, data } = snapshot
    while (!signal.aborted) {
      const { listed, listedEnd } = await this.#list()
      const same = listed.find((it) => isAt(it, snapshot))
      if (same !== undefined) return hasChecksumOf(same, data)
      if (listed.some((it) => it.offset > offset && it.lastEpoch >= lastEpoch)) return true
      await this.#awaitManifest(listedEnd, signal)
    }
    return false
  }

  /** Waits for an undamaged snapshot at or after this offset. Null if the signal fires first. */
  async awaitFrom(offsetMin: number, signal: AbortSignal): Promise<Manifest | null> {
    for (;;) {
      const { listed, listedEnd } = await this.#list()
      const candidates = listed.filter(({ offset }) => offset >= offsetMin)
      const found = await this.#newestOf(candidates, keepNothing)
      if (found !== null || signal.aborted) return found
      await this.#awaitManifest(listedEnd, signal)
    }
  }

  /**
   * Removes the snapshots before the newest undamaged one up to `offsetMax`, and perhaps the records
   * that nobody needs. Does nothing if there is none. Rejects with LogError.
   */
  async trimTo(offsetMax: number, what: 'snapshots' | 'records too'): Promise<void> {
    const { listed } = await this.#list()
    const kept = await this.#newestOf(
      listed.filter((it) => it.isCertain && it.offset <= offsetMax),
      keepNothing,
    )
    if (kept === null) return
    if (!(await this.#retention.trim(what === 'records too' ? kept.offset : 0))) return
    const { start, base } = this.#records
    const recordBytes = kept.appliedBytes / Math.max(1, kept.offset - base)
    const usage = {
      log: this.#records.topic.name,
      start,
      snapshotOffset: kept.offset,
      recordBytes,
      freeBytes: Infinity,
    }
    this.#retention.heldBytes.check(usage)
    const heldStart = await this.#retention.replayStart(kept.offset)
    const first = listed.find(({ offset }) => offset >= heldStart)
    const spared = listed.filter(({ offset }) => offset >= heldStart)
    if (first !== undefined) await this.#dropBefore(first, spared)
  }

  /** The newest undamaged snapshot, without its data. Rejects with LogError. */
  async newest(): Promise<Manifest | null> {
    return this.#newestOf(await this.list(), keepNothing)
  }

  /**
   * The undamaged snapshot before the newest, without its data. Null if there is none above the log's
   * start. It writes nothing. Rejects with LogError.
   */
  async older(): Promise<Manifest | null> {
    const [newest, ...others] = await this.list()
    const isOlder = ({ offset, isCertain }: Listed): boolean =>
      isCertain && offset > this.#records.start && offset < (newest?.offset ?? 0)
    return this.#newestOf(others.filter(isOlder), keepNothing)
  }

  /**
   * Stores the snapshot twice more, and reads both back. Then calls `onVerified`, and removes all
   * that was stored before them, but for later snapshots. Resolves with false if another instance has
   * interfered. Rejects with LogError.
   */
  async replaceEarlier(snapshot: Snapshot, onVerified: () => Promise<void>): Promise<boolean> {
    const ids = [(await this.#upload(snapshot)).id, (await this.#upload(snapshot)).id]
    const { listed } = await this.#list()
    const own = listed.filter(({ id, isCertain }) => isCertain && ids.includes(id))
    if (own.length < ids.length) return false
    for (const manifest of own)
      if ((await this.#newestOf([manifest], keepNothing)) === null) return false
    await onVerified()
    for (const manifest of listed) {
      const isLater = manifest.offset > snapshot.offset && (await this.#isContinued(manifest))
      if (!isLater && manifest !== own[0]) continue
      await this.#dropBefore(manifest, own)
      break
    }
    return true
  }

  /** True if a chunk belongs to a snapshot below `offset`, or to none. Rejects with LogError. */
  async mayHaveStateBefore(offset: number): Promise<boolean> {
    const chunks = this.#chunks
    const ids = new Set<string>()
    await sync(chunks)
    try {
      for await (const { key } of recordsOf(chunks, chunks.start, chunks.end, READ_BYTES))
        ids.add(String(key))
    } catch (error) {
      if (hasCode(error, 'OUT_OF_RANGE')) return true
      throw error
    }
    for (const it of (await this.#list()).listed) if (it.offset >= offset) ids.delete(it.id)
    return ids.size > 0
  }

  /** Removes the oldest snapshots, as far as they lie below the log's start. Rejects with LogError. */
  async dropBelowStart(): Promise<void> {
    await sync(this.#records)
    const { start } = this.#records
    const { listed } = await this.#list()
    const first = listed.find(({ offset }) => offset >= start) ?? listed.at(-1)
    if (first?.isCertain !== true || !(await this.#retention.trim(0))) return
    if (first.offset >= start)
      return this.#dropBefore(
        first,
        listed.filter(({ offset }) => offset >= start),
      )
    const message = `Cannot erase '${this.#records.topic.name}': its last snapshot, at offset ${first.offset}, lies below its start. Save a newer one first`
    throw new LogError('INVALID', message)
  }

  async #dropBefore(first: Listed, spared: readonly Listed[]): Promise<void> {
    assert(
      spared.length > 0 &&
        spared.every((it) => it.listedAt >= first.listedAt && it.chunksStart >= first.chunksStart),
      'A trim spares the manifests and the chunks of the snapshots that stay',
    )
    await this.#retention.repeatProgress()
    await this.#manifests.trim(first.listedAt)
    await sync(this.#chunks)
    // A restored backup may have a manifest without its chunks.
    await this.#chunks.trim(Math.min(first.chunksStart, this.#chunks.end))
  }

  /**
   * The manifests that count, in the order in which they were stored. One does not count if its chunks
   * begin before those of an earlier one, because whoever trims to that one would not spare them.
   */
  async #list(isSynced = false): Promise<{ listed: Listed[]; listedEnd: number }> {
    const manifests = this.#manifests
    for (; ; isSynced = false) {
      if (!isSynced) await sync(manifests)
      const { start, end: listedEnd } = manifests
      const listed: Listed[] = []
      try {
        let certainStart = 0
        for await (const record of this.#manifestRecords(start, listedEnd)) {
          if (record === 'damaged') {
            certainStart = this.#damaged.chunksEnd
            continue
          }
          const manifest = decodeManifest(record)
          if (manifest === null || manifest.chunksStart < (listed.at(-1)?.chunksStart ?? 0))
            continue
          const isCertain = manifest.chunksStart >= certainStart
          listed.push({
            ...manifest,
            listedAt: record.offset,
            storedAtMs: record.timestampMs,
            isCertain,
          })
        }
        return { listed, listedEnd }
      } catch (error) {
        if (!hasCode(error, 'OUT_OF_RANGE')) throw error
      }
    }
  }

  /** Goes on behind damage, so that the other snapshots can be loaded. */
  async *#manifestRecords(start: number, end: number): AsyncGenerator<LogRecord | 'damaged'> {
    for (let offset = start; offset < end;) {
      try {
        for await (const record of recordsOf(this.#manifests, offset, end)) {
          offset = record.offset + 1
          yield record
        }
      } catch (error) {
        if (!hasCode(error, 'CORRUPT')) throw error
        await this.#noteDamage(offset++, error as LogError)
        yield 'damaged'
      }
    }
  }

  async #noteDamage(listedAt: number, cause: LogError): Promise<void> {
    await sync(this.#chunks)
    if (listedAt <= this.#damaged.listedAt) return
    this.#damaged = { listedAt, chunksEnd: this.#chunks.end }
    const message = `Cannot use a snapshot of '${this.#records.topic.name}': its manifest is damaged. ${cause.message}`
    this.#report({ level: 'warn', event: 'log.snapshot.damaged', message })
  }

  async #awaitManifest(offset: number, signal: AbortSignal): Promise<void> {
    const reader = new Reader(this.#manifests, { offset, lastEpoch: -1 })
    const stop = (): void => reader.close()
    signal.addEventListener('abort', stop)
    try {
      if (!signal.aborted) await reader.wait()
    } catch (error) {
      if (!hasCode(error, 'OUT_OF_RANGE')) throw error
    } finally {
      signal.removeEventListener('abort', stop)
    }
  }

  /** @param isSynced the log's end was proven after these manifests were stored */
  async #newestOf<T>(
    listed: readonly Listed[],
    reader: SnapshotReader<T>,
    isSynced = false,
  ): Promise<Found<T> | null> {
    if (!isSynced) await sync(this.#records)
    // The sort is stable, so the first at an offset wins.
    for (const manifest of listed.toSorted((a, b) => b.offset - a.offset)) {
      if (!(await this.#isContinued(manifest))) continue
      const found = await this.#read(manifest, reader, isSynced)
      if (found !== null) return found
    }
    return null
  }

  /** False too for a snapshot of records that a restore has taken back, even if others have their offsets now. */
  async #isContinued(position: Position): Promise<boolean> {
    const records = this.#records
    if (position.offset < records.start || position.offset > records.end) return false
    try {
      return await new Reader(records, position, { maxBytes: 1 }).isInHistory()
    } catch (error) {
      if (hasCode(error, 'OUT_OF_RANGE')) return false
      throw error
    }
  }

  /** Null if it is damaged, or has just been trimmed. */
  async #read<T>(
    manifest: Listed,
    reader: SnapshotReader<T>,
    isSynced = false,
  ): Promise<Found<T> | null> {
    if (!isSynced || manifest.chunksEnd > this.#chunks.end) await sync(this.#chunks)
    const found = await readIfWhole(manifest, (it) => this.#chunksOf(manifest, it), reader)
    if (found !== null) return { ...manifest, ...found }
    await sync(this.#records)
    await sync(this.#manifests)
    if (manifest.offset >= this.#records.start && manifest.listedAt >= this.#manifests.start) {
      const message = `Cannot use the snapshot of '${this.#records.topic.name}' at offset ${manifest.offset}: it is damaged or missing`
      this.#report({ level: 'warn', event: 'log.snapshot.damaged', message })
    }
    return null
  }

  /** They end early at damage, or at a trim. */
  async *#chunksOf(manifest: Manifest, readBytes = CHUNK_BYTES_MAX): AsyncGenerator<Buffer> {
    const { id, chunksStart, chunksEnd } = manifest
    const offsetEnd = Math.min(chunksEnd, this.#chunks.end)
    try {
      for await (const { key, value } of recordsOf(this.#chunks, chunksStart, offsetEnd, readBytes))
        if (String(key) === id && value !== null) yield value
    } catch (error) {
      if (!hasCode(error, 'CORRUPT') && !hasCode(error, 'OUT_OF_RANGE')) throw error
    }
  }

  async #upload({ offset, lastEpoch, appliedBytes, data }: Snapshot): Promise<Manifest> {
    const { client, topic } = this.#chunks
    const id = randomUuid((size) => client.io.entropy.randomBytes(size))
    const chunkBytes = Math.min(CHUNK_BYTES_MAX, Math.floor(topic.batchBytesMax * 0.96))
    await sync(this.#chunks)
    const offsets: number[] = []
    let [sizeBytes, crc] = [0, 0]
    const append = async (value: Buffer): Promise<void> => {
      offsets.push(await this.#chunkWriter.commit([{ key: id, value }]))
      sizeBytes += value.length
      crc = crc32c(value, 0, value.length, crc)
    }
    for await (const value of inChunksOf(chunkBytes, data.chunks())) await append(value)
    // An empty state has one empty chunk.
    if (offsets.length === 0) await append(Buffer.of())
    const manifest: Manifest = {
      id,
      offset,
      lastEpoch,
      appliedBytes,
      sizeBytes,
      crc32c: crc,
      chunksStart: Math.min(...offsets),
      chunksEnd: Math.max(...offsets) + 1,
    }
    await this.#manifestWriter.commit([JSON.stringify(manifest)])
    return manifest
  }
}

async function hasChecksumOf(manifest: Manifest, data: SnapshotData): Promise<boolean> {
  return (await readIfWhole(manifest, () => data.chunks(), keepNothing)) !== null
}

function isAt(a: Position, b: Position): boolean {
  const isEpochUnknown = a.lastEpoch < 0 || b.lastEpoch < 0
  return a.offset === b.offset && (isEpochUnknown || a.lastEpoch === b.lastEpoch)
}
