import { BATCH_HEADER_SIZE, baseOffsetAt } from '#kafka/records'
import { runReadsAsync } from '../disk/read-steps.ts'
import type { LogState } from '../log-state.ts'
import { LOG_SUFFIX, suffixedDirName, offsetFileName, parsePartitionDirName } from '../names.ts'
import { findNextBatch } from '../segments/scan.ts'
import type { Segment } from '../segments/segment.ts'

const COPY_CHUNK_BYTES = 1024 * 1024

/**
 * Keeps a copy of records that are truncated although no user or retention policy deleted them:
 * those that recovery truncates from a log that may have been restored from a backup, and committed
 * records that a follower has to truncate. They go into a `…-stray` directory (Kafka's suffix for a
 * directory that is not one of the broker's replicas) next to the partition's directory. The node
 * never serves that directory, and deletes it only if it is blank.
 */
export class QuarantineDir {
  readonly #log: LogState
  /** Null until there is something to keep. */
  #path: string | null = null

  constructor(log: LogState) {
    this.#log = log
  }

  /** Moves the segment's files into the quarantine directory. Throws DiskError. */
  moveSegmentIn(segment: Segment): void {
    segment.moveTo((this.#path ??= this.#createDirectory()))
  }

  /**
   * Durably copies the tail of a segment that is about to be truncated: from the first batch with a
   * valid CRC at or after `sizeBytes`, to the file's size `end`. If there is no such batch, as
   * after a torn write, copies nothing. Rejects with DiskError.
   */
  async copyTail({ log: file, baseOffset, sizeBytes: from }: Segment, end: number): Promise<void> {
    const position = await runReadsAsync(findNextBatch({ file, from, end, baseOffset }))
    if (position === null) return
    const { disk, writer, path: logDirPath } = this.#log.env
    const buffer = Buffer.allocUnsafe(COPY_CHUNK_BYTES)
    await file.readAsync(buffer.subarray(0, BATCH_HEADER_SIZE), position)
    const name = offsetFileName(baseOffsetAt(buffer, 0), LOG_SUFFIX)
    let directory = (this.#path ??= this.#createDirectory())
    await writer.whenQueueDrained()
    // A segment that was moved here may have the same name. In that case use a second directory.
    if (disk.exists(`${directory}/${name}`)) {
      directory = this.#createDirectory()
      await writer.whenQueueDrained()
    }
    const copy = await disk.openAsync(`${directory}/${name}`, 'exclusive')
    try {
      for (let at = position; at < end; at += COPY_CHUNK_BYTES) {
        const count = await file.readAsync(buffer, at)
        await copy.writeAsync([buffer.subarray(0, count)], at - position)
      }
      await copy.sync()
    } finally {
      copy.close()
    }
    await disk.syncDirectory(directory)
    await disk.syncDirectory(logDirPath)
  }

  /**
   * Durably copies batches into one new segment file, and returns the directory's path.
   * Rejects with DiskError.
   */
  async copyBatches(baseOffset: number, chunks: AsyncIterable<Buffer>): Promise<string> {
    const { disk, writer, path: logDirPath } = this.#log.env
    const directory = (this.#path ??= this.#createDirectory())
    await writer.whenQueueDrained()
    const path = `${directory}/${offsetFileName(baseOffset, LOG_SUFFIX)}`
    const copy = await disk.openAsync(path, 'exclusive')
    let isComplete = false
    try {
      let position = 0
      for await (const chunk of chunks) {
        writer.writeAdmission.checkSpaceForData(chunk.length, path)
        await copy.writeAsync([chunk], position)
        position += chunk.length
      }
      await copy.sync()
      isComplete = true
    } finally {
      copy.close()
      // Remove a partial copy, which would otherwise keep the disk full.
      if (!isComplete) await disk.removeAsync(path)
    }
    await disk.syncDirectory(directory)
    await disk.syncDirectory(logDirPath)
    return directory
  }

  #createDirectory(): string {
    const { env, name } = this.#log
    const topicPartition = parsePartitionDirName(name) ?? { topic: name, partition: 0 }
    const dirName = suffixedDirName(
      topicPartition,
      env.entropy.randomBytes(16).toString('hex'),
      'stray',
    )
    const path = `${env.path}/${dirName}`
    env.writer.makeDirectory(path)
    const message = `${name}: saving truncated records in ${path}, because no user or retention policy deleted them`
    env.addStray(dirName, message)
    return path
  }
}
