/**
 * Reads an embedded log's files for `inspect.ts`, and changes nothing. Segments are read as recovery
 * will see them, that is, with the writes of the commit journal applied in memory.
 */
import { ZERO_UUID } from '#foundation/base'
import type { Disk, DiskFile } from '#foundation/io'
import { offsetEndOf, wholeBatches } from '#kafka/records'
import type { BatchHeader } from '#kafka/records'
import {
  CLEAN_SHUTDOWN_FILE,
  decodeHeader,
  decodeOffsetEntries,
  INDEX_SUFFIX,
  JOURNAL_FILE,
  offsetFileName,
  planReplay,
  readDurableEnd,
  readFrames,
  readPartitionMetadata,
  runReadsAsync,
  scanBatches,
  scanForDamage,
} from '#storage/log'
import type { DataEntry, ReadableFile } from '#storage/log'
import { nullIfMissing, PARTITION_DIR, ReadOnlyLogFiles } from '../read-only/files.ts'

const VERIFY = { verify: true, inPageCache: false }

/** The constructor and the methods throw DiskError. */
export class StoredFiles extends ReadOnlyLogFiles {
  readonly isClean: boolean
  /** The base offsets, ascending. */
  readonly segments: readonly number[]
  /** After a crash, the journal or `highwater.flushed` shows that all below this offset was durable. */
  readonly durableEnd: number
  readonly #disk: Disk
  readonly #path: string
  /** What the replay of the journal will write. */
  readonly #writes: readonly DataEntry[] = []
  readonly #needsRecords: boolean

  /**
   * @param needsRecords counts an empty batch as missing. A restore writes such batches in the
   * place of lost records
   */
  constructor(disk: Disk, path: string, needsRecords: boolean) {
    super(disk, path)
    this.#needsRecords = needsRecords
    this.#disk = disk
    this.#path = path
    this.isClean = this.has(CLEAN_SHUTDOWN_FILE)
    this.durableEnd = this.isClean ? 0 : readDurableEnd(disk, path)
    this.segments = nullIfMissing(() => this.segmentBaseOffsets()) ?? []
    const journal = this.isClean ? null : this.bytesOf(JOURNAL_FILE)
    const decoded = journal && decodeHeader(journal)
    if (journal === null || decoded?.kind !== 'header') return
    const writes = planReplay(readFrames(journal, decoded.header)).writes.get(PARTITION_DIR) ?? []
    const lastBatch = [...wholeBatches(writes.at(-1)?.bytes ?? Buffer.alloc(0))].at(-1)
    if (lastBatch !== undefined) this.durableEnd = Math.max(this.durableEnd, offsetEndOf(lastBatch))
    const id = readPartitionMetadata(disk, `${path}/${PARTITION_DIR}`)
    this.#writes = writes.filter(({ topicId }) => id === null || [id, ZERO_UUID].includes(topicId))
  }

  has(name: string): boolean {
    return this.#disk.stat(`${this.#path}/${name}`) !== null
  }

  bytesOf(name: string): Buffer | null {
    return nullIfMissing(() => this.#disk.readFile(`${this.#path}/${name}`))
  }

  /** The first offset from `offset` on that no sound batch holds, but at most `offsetEnd`. */
  async soundEnd(offset: number, offsetEnd: number): Promise<number> {
    for (let visited = -1; offset < offsetEnd;) {
      const segment = this.segments.findLast((base) => base <= offset) ?? -1
      const file = segment === visited ? null : this.openSegment(segment)
      if (file === null) break
      visited = segment
      offset = await this.#soundEndIn(file, segment, offset, offsetEnd).finally(() => file.close())
    }
    return Math.min(offset, offsetEnd)
  }

  /** The offset after the last sound batch, whatever is damaged before it. 0 if there is none. */
  async lastSoundEnd(offsetEnd: number): Promise<number> {
    let end = 0
    const visit = (header: BatchHeader): void => {
      if (header.leaderEpoch <= 0) end = Math.max(end, offsetEndOf(header))
    }
    for (const baseOffset of this.segments.toReversed()) {
      const file = this.openSegment(baseOffset)
      if (file === null) continue
      const range = { ...this.#rangeOf(file, baseOffset), offsetEnd: Infinity, mayHaveGaps: false }
      await runReadsAsync(scanForDamage(range, visit)).finally(() => file.close())
      if (end > 0) break
    }
    return Math.min(end, offsetEnd)
  }

  #rangeOf(file: DiskFile, baseOffset: number) {
    const writes = this.#writes.filter((write) => write.segmentBaseOffset === baseOffset)
    return { ...afterReplay(file, writes), baseOffset }
  }

  async #soundEndIn(
    file: DiskFile,
    baseOffset: number,
    offset: number,
    offsetEnd: number,
  ): Promise<number> {
    let end = offset
    const visit = (header: BatchHeader): boolean => {
      if (this.#needsRecords && header.recordCount === 0) return true
      // A batch's CRC covers neither its base offset nor its leader epoch, so check both. An
      // embedded log has only the leader epoch 0.
      if (header.baseOffset <= end && header.leaderEpoch <= 0)
        end = Math.max(end, offsetEndOf(header))
      return end < offsetEnd
    }
    const range = this.#rangeOf(file, baseOffset)
    const index = this.bytesOf(`${PARTITION_DIR}/${offsetFileName(baseOffset, INDEX_SUFFIX)}`)
    const entry =
      index && decodeOffsetEntries(index, baseOffset).findLast((it) => it.offset < offset)
    const from = Math.max(entry?.position ?? 0, 0)
    await runReadsAsync(scanBatches({ ...range, from }, VERIFY, visit))
    // Nothing was found from the position that the index gave. The index may be wrong, or an
    // earlier batch damaged, so search without it.
    if (end === offset)
      await runReadsAsync(scanForDamage({ ...range, offsetEnd, mayHaveGaps: false }, visit))
    return end
  }
}

/** A segment's file with the journal's writes, up to the first that would leave a hole. */
function afterReplay(
  file: DiskFile,
  writes: readonly DataEntry[],
): { file: ReadableFile; end: number } {
  let end = file.size()
  const applied: DataEntry[] = []
  for (const write of writes) {
    if (write.position > end) break
    applied.push(write)
    end = Math.max(end, write.position + write.bytes.length)
  }
  const overlay = (target: Uint8Array, at: number): number => {
    for (const { position, bytes } of applied) {
      if (position < at + target.length && position + bytes.length > at)
        bytes.copy(target, Math.max(position - at, 0), Math.max(at - position, 0))
    }
    return Math.max(Math.min(target.length, end - at), 0)
  }
  return {
    end,
    file: {
      read: (target, at) => (file.read(target, at), overlay(target, at)),
      readAsync: (target, at) => file.readAsync(target, at).then(() => overlay(target, at)),
    },
  }
}
