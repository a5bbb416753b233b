/**
 * Presents an open embedded log as the archiver's source. The archiver copies the durable records
 * as a log, and the snapshots and the table of named readers as files.
 */
import type { Disk } from '#foundation/io'
import { offsetEndOf, readBatchHeader } from '#kafka/records'
import type { BatchHeader } from '#kafka/records'
import {
  BACKUP_TRUNCATION_MARKER_FILE,
  decodeSnapshot,
  encodeReaders,
  isMachineDirectory,
  READERS_FILE,
  SNAPSHOT_HEADER_BYTES,
  snapshotFileChunks,
  snapshotOffsetOf,
} from '#libraries/embedded-log/directory'
import type { LogInternals } from '#libraries/embedded-log/directory'
import type { Ancestry, Fetched, FetchRange, Reading, Source, SourceFile } from '#storage/archive'
import { LOG_NAME } from './calls.ts'

/** Small, because the checksums are computed on the program's event loop. */
const READ_BYTES_MAX = 2 * 1024 * 1024

export class LogSource implements Source {
  readonly ancestry: Ancestry
  readonly #path: string
  readonly #log: LogInternals
  /** The versions of the snapshots that have failed their checksum. */
  readonly #damaged = new Set<string>()
  /** How many truncations there had been at the last reading, and when the archive last agreed. */
  #readCutCount: number
  #agreedCutCount: number

  constructor(path: string, log: LogInternals, ancestry: Ancestry) {
    this.ancestry = ancestry
    this.#path = path
    this.#log = log
    this.#readCutCount = this.#agreedCutCount = log.truncations.count
  }

  /** It takes one step of the event loop, so records and snapshots are of the same moment. */
  async read(): Promise<Reading> {
    const { partition, truncations, io } = this.#log
    const state = this.#log.state()
    if (state !== 'open') throw new Error(`The log ${this.#path} is ${state}.`)
    const start = partition.logStart
    const end = Math.max(start, partition.durableEnd)
    const files = new Map<string, SourceFile>()
    let damagedName: string | null = null
    for (const { name } of io.disk.list(this.#path)) {
      const offset = snapshotOffsetOf(name)
      if (offset === null || offset < start || offset > end) continue
      const version = headerOf(io.disk, `${this.#path}/${name}`)
      if (this.#damaged.has(version)) damagedName = name
      else files.set(name, { version, read: () => this.#readSnapshot(name, offset, version) })
    }
    const isUncovered = damagedName !== null && start > 0 && files.size === 0
    const doubts = isUncovered ? [`${damagedName} is damaged, and no other covers the start.`] : []
    if (isMachineDirectory(io.disk, this.#path)) {
      // The file is small, and often replaced, so read it now. Even an empty one marks the restored
      // directory as a machine's.
      const file = `${this.#path}/${READERS_FILE}`
      const bytes = io.disk.exists(file) ? io.disk.readFile(file) : encodeReaders([])
      const version = bytes.toString('hex', 0, SNAPSHOT_HEADER_BYTES)
      if (decodeSnapshot(bytes, 0) === null) doubts.push(`The file ${READERS_FILE} is damaged.`)
      else files.set(READERS_FILE, { version, read: async () => bytes })
    }
    this.#readCutCount = truncations.count
    const bounds = { start, end, version: truncations.count, tombstoneMs: null }
    const mayBeCut = io.disk.exists(`${this.#path}/${BACKUP_TRUNCATION_MARKER_FILE}`)
    return {
      version: [
        start,
        end,
        truncations.count,
        ...Array.from(files.values(), (it) => it.version),
      ].join(),
      doubts,
      logs: new Map([[LOG_NAME, { ...bounds, mayBeCut }]]),
      files,
    }
  }

  async fetch(wants: readonly FetchRange[], bytesMax: number): Promise<Fetched[]> {
    const [want] = wants
    if (want === undefined) return []
    const answer = await this.#answer(want, Math.min(bytesMax, READ_BYTES_MAX))
    const isCut = this.#log.truncations.tookBelow(want.offsetEnd, this.#readCutCount)
    return [isCut ? { log: want.log, kind: 'failed', reason: 'it was truncated' } : answer]
  }

  /** Call it when an exact point has the last reading. A later cut must be announced anew. */
  noteArchived(): void {
    const { io, truncations } = this.#log
    const file = `${this.#path}/${BACKUP_TRUNCATION_MARKER_FILE}`
    const isFollowed = this.#log.state() === 'open' && truncations.count === this.#readCutCount
    if (isFollowed && io.disk.exists(file)) io.disk.removeFile(file)
  }

  markOf(header: BatchHeader): number {
    return header.crc | 0
  }

  async #answer(want: FetchRange, bytesMax: number): Promise<Fetched> {
    const { log, offset, offsetEnd, previous, expectedBytes = bytesMax } = want
    if (previous !== null && !(await this.#has(previous))) return { log, kind: 'diverged' }
    this.#agreedCutCount = this.#readCutCount
    if (offset >= offsetEnd) return { log, kind: 'batches', bytes: Buffer.alloc(0) }
    const maxBytes = Math.min(bytesMax, expectedBytes)
    const options = { maxBytes, offsetEndMax: offsetEnd, minOneBatch: true }
    const result = await this.#log.partition.read(offset, options)
    if (result.kind === 'batches') return { log, kind: 'batches', bytes: result.buffer }
    if (result.kind === 'corrupt') return { log, kind: 'damaged', reason: result.message }
    if (offset < result.logStart) return { log, kind: 'removed', start: result.logStart }
    return { log, kind: 'failed', reason: `it ends at offset ${result.logEnd}` }
  }

  /** The checksum tells of truncations that happened while no backup ran. */
  async #has({ offsetEnd, mark }: NonNullable<FetchRange['previous']>): Promise<boolean> {
    const { partition, truncations } = this.#log
    if (truncations.tookBelow(offsetEnd, this.#agreedCutCount)) return false
    const options = { maxBytes: 0, offsetEndMax: partition.durableEnd, minOneBatch: true }
    const result = await partition.read(offsetEnd - 1, options)
    if (result.kind === 'outOfRange') return offsetEnd <= result.logStart
    // The archive may have the only sound copy, so it keeps it.
    if (result.kind === 'corrupt') return true
    if (result.buffer.length === 0) return false
    const header = readBatchHeader(result.buffer, 0)
    if (offsetEndOf(header) !== offsetEnd) return false
    if (this.markOf(header) === mark) return true
    // An erasure shortens the batch that holds the log's start, which changes its checksum.
    const mayBeShortened = header.baseOffset > 0 && header.baseOffset <= partition.logStart
    return (
      mayBeShortened && !this.#log.io.disk.exists(`${this.#path}/${BACKUP_TRUNCATION_MARKER_FILE}`)
    )
  }

  async *#readSnapshot(name: string, offset: number, version: string): AsyncGenerator<Buffer> {
    const file = this.#log.io.disk.open(`${this.#path}/${name}`, 'read')
    try {
      const chunks = snapshotFileChunks(file, offset)
      const { value: header } = await chunks.next()
      if (!Buffer.isBuffer(header) || header.toString('hex') !== version)
        throw new Error('it was replaced')
      yield header
      if (yield* chunks) return
      this.#damaged.add(version)
      throw new Error('it is damaged')
    } finally {
      file.close()
    }
  }
}

/** It holds the snapshot's offset, size and checksum. */
function headerOf(disk: Disk, path: string): string {
  const file = disk.open(path, 'read')
  try {
    const header = Buffer.alloc(SNAPSHOT_HEADER_BYTES)
    return header.toString('hex', 0, file.read(header, 0))
  } finally {
    file.close()
  }
}
