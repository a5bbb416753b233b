/**
 * The future replica of a move between log dirs (KIP-113): a byte-for-byte copy of a log's files in
 * a `…-future` directory of the target log dir.
 *
 * The log stays in use while it is copied, and the copy takes no lock. Copying runs in passes. Each
 * `LogFile` tracks the lowest position that has changed since the last pass
 * (`firstUncopiedPosition`; Infinity if nothing has changed). The next pass copies from there. So
 * appends, truncations, repairs and index rebuilds need no special handling.
 *
 * All promises reject with LogError.
 */
import type { Uuid } from '#foundation/base'
import { DiskError, writeWholeFile } from '#foundation/io'
import type { AsyncFile } from '#foundation/io'
import type { LogRegistry } from '../dirs/catalog.ts'
import type { LogDir } from '../dirs/log-dir.ts'
import { encodePartitionMetadata } from '../dirs/partition-metadata.ts'
import type { LogFile } from '../disk/log-file.ts'
import { LogError } from '../errors.ts'
import { checkUsable, mayHaveGapsIn, offsetEndOfSegment } from '../log-state.ts'
import type { LogState } from '../log-state.ts'
import {
  END_GAPS_FILE,
  LEADER_EPOCH_CHECKPOINT_FILE,
  offsetFileName,
  PARTITION_METADATA,
  SNAPSHOT_SUFFIX,
} from '../names.ts'
import type { Segment } from '../segments/segment.ts'

export const CHUNK_BYTES_MAX = 1024 * 1024
/**
 * The copy is fsynced after this many bytes. A much larger fsync would delay the flushes of the
 * other logs in the target log dir.
 */
const UNSYNCED_BYTES_MAX = 16 * 1024 * 1024

/** Waits until up to `sizeBytes` may be copied, and returns how many. Rejects to abort the pass. */
export type CopyThrottle = (sizeBytes: number) => Promise<number>

interface CopiedFile {
  /**
   * The LogFile or producer snapshot that was copied. Compared by identity, because compaction
   * creates a new file under an old name.
   */
  readonly source: object
  sizeBytes: number
}

interface FutureDir {
  readonly dir: LogDir
  /** `topic-partition` */
  readonly name: string
  readonly path: string
}

export class FutureCopy {
  readonly path: string
  readonly #log: LogState
  readonly #target: LogDir
  /** By file name. */
  readonly #copiedFiles = new Map<string, CopiedFile>()
  #chunk: Buffer | null = null

  constructor(log: LogState, target: LogDir, path: string) {
    this.path = path
    this.#log = log
    this.#target = target
  }

  /** How many bytes of the `.log` files have been copied. */
  get sizeBytes(): number {
    return this.#log.segments.reduce((sum, segment) => sum + this.#copiedBytesOf(segment), 0)
  }

  /** How many offsets the copy lacks. Within a segment it is estimated from the bytes. */
  get offsetLag(): number {
    return this.#log.segments.reduce((sum, segment) => {
      const { sizeBytes, baseOffset } = segment
      const uncopiedFraction = sizeBytes === 0 ? 0 : 1 - this.#copiedBytesOf(segment) / sizeBytes
      return (
        sum + Math.ceil(uncopiedFraction * (offsetEndOfSegment(this.#log, segment) - baseOffset))
      )
    }, 0)
  }

  /**
   * True if no segment, index or snapshot has changed since the last pass. Must not be read during
   * a pass.
   */
  get isUpToDate(): boolean {
    const sources = this.#sourceFiles()
    return (
      sources.size === this.#copiedFiles.size &&
      [...sources].every(([name, source]) => this.#copiedFiles.get(name)?.source === source) &&
      this.#log.segments.flatMap(filesOf).every((file) => file.firstUncopiedPosition === Infinity)
    )
  }

  /**
   * Durably creates the directory and its `partition.metadata`. Without that file, Apache Kafka
   * would fail to start.
   */
  async create(topicId: Uuid): Promise<void> {
    const { disk, health } = this.#target
    await health.withErrorHandling(() => disk.makeDirectoryAsync(this.path))
    await this.#writeSmallFile(PARTITION_METADATA, encodePartitionMetadata(topicId))
    await health.awaitOrTakeOffline(disk.syncDirectory(this.path))
    await health.awaitOrTakeOffline(this.#target.syncLogDirEntries())
  }

  /**
   * Runs one pass: copies and fsyncs what has changed since the previous pass. Calls must not
   * overlap.
   */
  async catchUp(throttle: CopyThrottle): Promise<void> {
    const log = this.#log
    const sources = this.#sourceFiles()
    for (const [name, { source }] of this.#copiedFiles) {
      if (sources.get(name) !== source) await this.#remove(name)
    }
    for (const segment of log.segments) {
      try {
        for (const file of filesOf(segment)) await this.#copyFile(segment, file, throttle)
      } catch (error) {
        // The next pass removes the copy of a segment that was removed from the log meanwhile.
        const isClosed = error instanceof LogError && error.code === 'CLOSED'
        if (!isClosed || !segment.isRemoved) throw error
      }
    }
    for (const snapshot of log.snapshots.files) {
      const name = offsetFileName(snapshot.offset, SNAPSHOT_SUFFIX)
      if (this.#copiedFiles.get(name)?.source === snapshot) continue
      await throttle(0)
      await this.#copySmallFile(name)
      this.#copiedFiles.set(name, { source: snapshot, sizeBytes: 0 })
    }
  }

  /**
   * Copies `leader-epoch-checkpoint` and the list of end gaps, and fsyncs the directory. Call it
   * after the last pass, when the source log is fully flushed.
   */
  async finish(): Promise<void> {
    const { disk, health } = this.#target
    await this.#copySmallFile(LEADER_EPOCH_CHECKPOINT_FILE)
    // A log that is no longer compacted may still have its list.
    if (mayHaveGapsIn(this.#log) || this.#log.compaction.savedEndGaps !== null)
      await this.#copySmallFile(END_GAPS_FILE)
    await health.awaitOrTakeOffline(disk.syncDirectory(this.path))
  }

  #sourceFiles(): Map<string, object> {
    const { segments, snapshots } = this.#log
    return new Map<string, object>([
      ...segments.flatMap(filesOf).map((file) => [fileNameOf(file), file] as const),
      ...snapshots.files.map(
        (snapshot) => [offsetFileName(snapshot.offset, SNAPSHOT_SUFFIX), snapshot] as const,
      ),
    ])
  }

  #copiedBytesOf({ log: file, sizeBytes }: Segment): number {
    const copied = this.#copiedFiles.get(fileNameOf(file))
    return copied?.source === file
      ? Math.min(copied.sizeBytes, file.firstUncopiedPosition, sizeBytes)
      : 0
  }

  async #copyFile(segment: Segment, file: LogFile, throttle: CopyThrottle): Promise<void> {
    const name = fileNameOf(file)
    const previousCopy = this.#copiedFiles.get(name)
    const copied = previousCopy?.source === file ? previousCopy : { source: file, sizeBytes: 0 }
    if (segment.isRemoved || (copied === previousCopy && file.firstUncopiedPosition === Infinity))
      return
    checkUsable(this.#log)
    const end = this.#sizeOf(segment, file)
    copied.sizeBytes = Math.min(copied.sizeBytes, file.firstUncopiedPosition, end ?? 0)
    // Reset the lowest changed position before the first `await`, so that any concurrent change
    // lowers it again.
    file.firstUncopiedPosition = Infinity
    this.#copiedFiles.set(name, copied)
    const { disk, health } = this.#target
    await health.withErrorHandling(async () => {
      const path = `${this.path}/${name}`
      if (end === null) return disk.removeAsync(path)
      const output = await disk.openAsync(path, 'create')
      try {
        if (output.size() > copied.sizeBytes) await output.truncateAsync(copied.sizeBytes)
        await this.#copyBytes(file, output, copied, end, throttle)
        await health.awaitOrTakeOffline(output.sync())
      } finally {
        output.close()
      }
    })
  }

  async #copyBytes(
    file: LogFile,
    output: AsyncFile,
    copied: CopiedFile,
    end: number,
    throttle: CopyThrottle,
  ): Promise<void> {
    const { health, writer } = this.#target
    // Wait for the source's write queue, because a read would not see an overwrite that is still
    // queued.
    await this.#waitForSourceWrites()
    for (let syncedBytes = copied.sizeBytes; copied.sizeBytes < end;) {
      const position = copied.sizeBytes
      const sizeBytes = await throttle(Math.min(end - position, CHUNK_BYTES_MAX))
      if (this.#chunk === null || this.#chunk.length < sizeBytes) {
        this.#chunk = Buffer.allocUnsafeSlow(sizeBytes)
      }
      const chunk = this.#chunk.subarray(0, sizeBytes)
      let bytesRead: number
      try {
        bytesRead = await file.readAsync(chunk, position)
      } catch (error) {
        throw this.#toReadError(error)
      }
      // The source has changed below the end of this chunk. The next pass copies from there.
      if (file.firstUncopiedPosition < position + sizeBytes) return
      if (bytesRead < sizeBytes) {
        const message = `Cannot copy ${file.path}: it ends at byte ${position + bytesRead}, but its size was ${end}`
        throw new LogError('UNREADABLE', message)
      }
      writer.writeAdmission.checkSpaceForData(sizeBytes, this.path)
      await output.writeAsync([chunk], position)
      copied.sizeBytes += sizeBytes
      if (copied.sizeBytes - syncedBytes < UNSYNCED_BYTES_MAX) continue
      // No test can see this flush in what survives: it only keeps the last one short.
      await health.awaitOrTakeOffline(output.sync())
      syncedBytes = copied.sizeBytes
    }
  }

  /**
   * How many bytes of the file to copy; null if it does not exist. Excludes the preallocated tail
   * of a `.log` file.
   */
  #sizeOf(segment: Segment, file: LogFile): number | null {
    if (file === segment.log) return segment.onDisk ? segment.sizeBytes : null
    try {
      return file.size()
    } catch (error) {
      throw this.#toReadError(error)
    }
  }

  async #copySmallFile(name: string): Promise<void> {
    await this.#waitForSourceWrites()
    let bytes: Buffer
    try {
      bytes = this.#log.env.disk.readFile(`${this.#log.path}/${name}`)
    } catch (error) {
      if (error instanceof DiskError && error.code === 'NOT_FOUND') return this.#remove(name)
      throw this.#toReadError(error)
    }
    await this.#writeSmallFile(name, bytes)
  }

  async #writeSmallFile(name: string, bytes: Buffer): Promise<void> {
    const { disk, health, writer } = this.#target
    const path = `${this.path}/${name}`
    await health.withErrorHandling(async () => {
      writer.writeAdmission.checkSpaceForData(bytes.length, path)
      await writeWholeFile(disk, path, bytes, { sync: true })
    })
  }

  async #remove(name: string): Promise<void> {
    const { disk, health } = this.#target
    await health.withErrorHandling(() => disk.removeAsync(`${this.path}/${name}`))
    this.#copiedFiles.delete(name)
  }

  async #waitForSourceWrites(): Promise<void> {
    const { health, writer } = this.#log.env
    await health.awaitOrTakeOffline(writer.whenQueueDrained())
    checkUsable(this.#log)
  }

  /**
   * Converts an error from reading the source. As for every read, an I/O error leaves the log dir
   * online.
   */
  #toReadError(error: unknown): LogError {
    const isIo = error instanceof DiskError && error.code === 'IO'
    return isIo
      ? new LogError('UNREADABLE', error.message, error)
      : this.#log.env.health.handleError(error)
  }
}

/**
 * Removes a future directory with its checkpoint entries. With `keepsDirectory` the directory
 * stays, with only its `partition.metadata`, so that the next startup of Highwater or Apache Kafka
 * restarts the move.
 */
export function removeFutureDir(
  catalog: LogRegistry,
  { dir, name, path }: FutureDir,
  { keepsDirectory = false } = {},
): Promise<void> {
  const { disk, health } = dir
  return health.withErrorHandling(async () => {
    health.throwIfFailed()
    // Delete the files first, because on a full disk rewriting the checkpoints needs the space.
    for (const entry of disk.exists(path) ? disk.list(path) : []) {
      if (entry.name !== PARTITION_METADATA) await disk.removeAsync(`${path}/${entry.name}`)
    }
    await catalog.removeFutureLogCheckpoints(name, dir)
    if (keepsDirectory) return health.awaitOrTakeOffline(disk.syncDirectory(path))
    await disk.removeAsync(path)
    await health.awaitOrTakeOffline(dir.syncLogDirEntries())
  })
}

/**
 * Like {@link removeFutureDir}, but only warns if that fails. The next startup finds whatever is
 * left.
 */
export async function tryToRemoveFutureDir(
  catalog: LogRegistry,
  future: FutureDir,
  { keepsDirectory = false } = {},
): Promise<void> {
  try {
    await removeFutureDir(catalog, future, { keepsDirectory })
  } catch (error) {
    if (!(error instanceof LogError)) throw error
    if (error.code === 'FAILED') return
    const message = `Cannot remove ${future.path}: ${error.message}`
    future.dir.telemetry.log('warn', 'log.remove.failed', message)
  }
}

function filesOf(segment: Segment): LogFile[] {
  return [segment.log, ...segment.indexes.files]
}

function fileNameOf({ path }: LogFile): string {
  return path.slice(path.lastIndexOf('/') + 1)
}
