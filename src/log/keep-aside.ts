/**
 * What a load takes out of a log that may be somebody's: a saved folder that was put in the place of a partition, whose records nobody here has ordered to go. It is kept in a
 * directory beside that of the partition, as one that is no replica.
 */
import { BATCH_HEADER_SIZE, readBatchHeader } from '../records/index.ts'
import type { LogState } from './log-state.ts'
import { LOG_SUFFIX, movedDirName, offsetFileName, parsePartitionDirName } from './names.ts'
import { findNextBatch } from './resync.ts'
import type { Segment } from './segment.ts'
import type { Steps } from './steps.ts'

const COPY_BYTES = 1024 * 1024

export class KeptAside {
  readonly #log: LogState
  /** Made with the first that is kept. */
  #path: string | null = null

  constructor(log: LogState) {
    this.#log = log
  }

  /** Takes the segment out of the log. Throws DiskError. */
  keepSegment(segment: Segment): void {
    segment.moveTo(this.#directory())
  }

  /** The segment is about to be cut at `from`. Copies the tail, from its first batch with a matching CRC; a torn tail has none. Throws DiskError. */
  *keepTail(segment: Segment, from: number, end: number): Steps<void> {
    const { log: file, baseOffset } = segment
    const position = yield* findNextBatch({ file, from, end, baseOffset })
    if (position === null) return
    const head = yield { file, position, sizeBytes: BATCH_HEADER_SIZE, hot: false }
    const name = offsetFileName(readBatchHeader(head, 0).baseOffset, LOG_SUFFIX)
    const directory = this.#directory()
    const { disk, path } = this.#log.env
    const copy = disk.open(`${directory}/${name}`, 'create')
    try {
      for (let at = position; at < end; at += COPY_BYTES) {
        const sizeBytes = Math.min(COPY_BYTES, end - at)
        copy.write([yield { file, position: at, sizeBytes, hot: false }], at - position)
      }
      // Before the cut is.
      copy.syncNow()
      disk.syncDirectoryNow(directory)
      disk.syncDirectoryNow(path)
    } finally {
      copy.close()
    }
  }

  #directory(): string {
    if (this.#path !== null) return this.#path
    const { env, name } = this.#log
    const which = parsePartitionDirName(name) ?? { topic: name, partition: 0 }
    const stray = movedDirName(which, env.entropy.randomBytes(16).toString('hex'), 'stray')
    this.#path = `${env.path}/${stray}`
    env.disk.makeDirectory(this.#path)
    const message = `${name}: kept in ${this.#path} what its log cannot hold: records that nobody has deleted`
    env.noteStray(stray, message)
    return this.#path
  }
}
