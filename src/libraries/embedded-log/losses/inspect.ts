/**
 * Finds lost records and wrong checkpoints in an embedded log, by comparing its files with each other.
 * A broker can trust its checkpoints and truncate what it cannot read, because other replicas have the
 * records. An embedded log has no replicas, so its own files are the only evidence.
 */
import type { Disk } from '#foundation/io'
import {
  decodeEpochCheckpoint,
  HIGH_WATERMARK_CHECKPOINT_FILE,
  LEADER_EPOCH_CHECKPOINT_FILE,
  LOG_START_CHECKPOINT_FILE,
  META_PROPERTIES,
  readDataLossMarker,
  RECOVERY_POINT_CHECKPOINT_FILE,
} from '#storage/log'
import type { LogEvent } from '#libraries/state-machine'
import { PARTITION_DIR } from '../read-only/files.ts'
import { StoredFiles } from './stored-files.ts'

export const EPOCH_FILE = `${PARTITION_DIR}/${LEADER_EPOCH_CHECKPOINT_FILE}`

/**
 * Records are lost from `offset` on, and the log had reached `offsetEnd`. A state machine cannot get
 * past the first of them that no snapshot covers. A plain log reports damage between sound records to
 * whoever reads there, so for it only the records at its two ends count.
 */
export interface LostOffsets {
  readonly offset: number
  readonly offsetEnd: number
  /** False if the log is trimmed, and no snapshot is left from which a replay could start. */
  readonly hasState: boolean
  /** A plain log has lost its first segments, and nothing else. They ended at `offsetEnd`. */
  readonly isAtStart?: true
}

export interface Findings {
  loss: LostOffsets | null
  /** The checkpoint files that are wrong, with the right offsets. */
  readonly checkpoints: Map<string, number>
  readonly isEpochFileWrong: boolean
  readonly events: LogEvent[]
}

export interface InspectOptions {
  /**
   * The log is a state machine's. So it has never deleted a record that its newest snapshot does
   * not cover.
   */
  readonly isMachine: boolean
  /** Reads all records after the snapshot. Otherwise damage below the recovery point may go unseen. */
  readonly isThorough: boolean
}

/** Finds lost records and wrong checkpoints, and changes nothing. Rejects with DiskError. */
export async function inspectLog(
  disk: Disk,
  path: string,
  options: InspectOptions,
): Promise<Findings> {
  const files = new StoredFiles(disk, path, options.isMachine)
  const epochs = decodeEpochCheckpoint(files.bytesOf(EPOCH_FILE)?.toString() ?? '') ?? []
  const isEpochFileWrong = epochs.some(({ epoch }) => epoch !== 0)
  const findings: Findings = { loss: null, checkpoints: new Map(), isEpochFileWrong, events: [] }
  // The log is installing a snapshot beyond its end, which deletes all records. So none can be
  // missing.
  if (files.isInstallingSnapshot()) return findings
  const inspection = new Inspection(files, path, findings, options)
  const recoveryPoint = await inspection.checkRecoveryPoint()
  const start = await inspection.checkStart(recoveryPoint, epochs[0]?.startOffset)
  const markedEnd = options.isMachine ? readDataLossMarker(disk, path) : 0
  findings.loss = (await inspection.findLoss(start, recoveryPoint, markedEnd)) ?? findings.loss
  return findings
}

class Inspection {
  readonly #files: StoredFiles
  readonly #path: string
  readonly #findings: Findings
  readonly #options: InspectOptions
  /** The offsets of the snapshots, the newest first. */
  readonly #snapshots: readonly number[]

  constructor(files: StoredFiles, path: string, findings: Findings, options: InspectOptions) {
    this.#files = files
    this.#path = path
    this.#findings = findings
    this.#options = options
    this.#snapshots = files.snapshotOffsets()
  }

  /** A clean close writes the log's end into two checkpoints. If they differ, the segments decide. */
  async checkRecoveryPoint(): Promise<number> {
    const files = this.#files
    const stored = files.recoveryPoint()
    const other = files.isClean ? files.readCheckpoint(HIGH_WATERMARK_CHECKPOINT_FILE) : 0
    if (other === 0 || other === stored) return stored
    const isOtherRight =
      stored === 0 ||
      ((await this.#reaches(other)) &&
        !(await this.#reaches(other + 1)) &&
        (other > stored || differInOneBit(stored, other)))
    return isOtherRight ? this.#correct(RECOVERY_POINT_CHECKPOINT_FILE, stored, other) : stored
  }

  /**
   * Returns the log's true start, and notes a checkpoint that gives another.
   *
   * @param epochStart the start in the epoch checkpoint, which is updated at each full flush and at
   * a clean close
   */
  async checkStart(recoveryPoint: number, epochStart: number | undefined): Promise<number> {
    const { segments, isClean } = this.#files
    const stored = this.#files.readCheckpoint(LOG_START_CHECKPOINT_FILE)
    const [first = stored] = segments
    const earlier = Math.max(first, Math.min(epochStart ?? 0, stored))
    const snapshot = this.#snapshots[0] ?? -1
    // Segments are missing that a machine's replay needs. Keep the stored start, so that `findLoss`
    // reports them.
    if (this.#options.isMachine && first > Math.max(stored, snapshot)) return stored
    if (first > Math.max(stored, epochStart ?? 0)) {
      // After a crash, a trim may have removed them before it could note the new start.
      if (isClean && first > snapshot) {
        this.#findings.loss = { offset: stored, offsetEnd: first, hasState: true, isAtStart: true }
        this.#findings.checkpoints.set(LOG_START_CHECKPOINT_FILE, first)
      } else {
        const message = `${this.#path} lacks the segments of the offsets ${stored} to ${first - 1}`
        this.#warn('log.lost', message)
      }
    }
    if (earlier >= stored) return earlier
    const isInDoubt = earlier === epochStart && differInOneBit(stored, earlier)
    const isWrong =
      (isInDoubt && isClean) ||
      (this.#options.isMachine && snapshot < stored && snapshot >= earlier) ||
      (stored > recoveryPoint && !(await this.#reaches(stored)))
    if (isWrong) return this.#correct(LOG_START_CHECKPOINT_FILE, stored, earlier)
    // Only one checkpoint shows this start. That needs no warning if the oldest snapshot lies there
    // too. A machine's state is whole either way, so it is warned only if the start looks like a
    // flipped bit.
    const isUnconfirmed = this.#options.isMachine ? isInDoubt : !isClean
    if (isUnconfirmed && stored !== this.#snapshots.at(-1)) {
      const message = `${this.#path} starts at offset ${stored}, which only ${LOG_START_CHECKPOINT_FILE} shows. That is right if the offsets ${earlier} to ${stored - 1} were deleted before the crash`
      this.#warn('log.start.unconfirmed', message)
    }
    return stored
  }

  async findLoss(
    start: number,
    recoveryPoint: number,
    markedEnd: number,
  ): Promise<LostOffsets | null> {
    const files = this.#files
    const { durableEnd } = files
    const offsetEnd = Math.max(start, recoveryPoint, durableEnd, markedEnd, ...this.#snapshots)
    const flushedEnd = Math.max(start, recoveryPoint)
    const tailEnd = await files.soundEnd(flushedEnd, offsetEnd)
    const isWhole =
      tailEnd === offsetEnd && (flushedEnd === start || (await this.#reaches(flushedEnd)))
    const lacksStart = (files.segments[0] ?? 0) > start
    if (isWhole && !lacksStart && !this.#options.isThorough) return null
    // Records below the durable end are unreadable. Raise the recovery point, so that recovery
    // treats them as damage, and does not cut them off as a torn tail.
    if (tailEnd < durableEnd)
      this.#findings.checkpoints.set(RECOVERY_POINT_CHECKPOINT_FILE, durableEnd)
    // Recovery can continue the log from a snapshot that lies beyond lost records, up to the
    // recovery point. But without `meta.properties` it ignores the recovery point.
    const snapshotMax = files.has(META_PROPERTIES)
      ? Math.max(tailEnd, durableEnd)
      : await files.soundEnd(start, offsetEnd)
    const snapshot = await files.findWholeSnapshot(
      this.#snapshots.filter((it) => it >= start && it <= snapshotMax),
    )
    const offset = await files.soundEnd(snapshot ?? start, offsetEnd)
    if (offset >= offsetEnd) return null
    if (this.#options.isMachine)
      return { offset, offsetEnd, hasState: start === 0 || snapshot !== null }
    // Recovery keeps the sound records behind damage only below the recovery point.
    const keptEnd = files.has(META_PROPERTIES) ? await files.lastSoundEnd(offsetEnd) : 0
    if (keptEnd < offsetEnd) return { offset: Math.max(offset, keptEnd), offsetEnd, hasState: true }
    if (tailEnd < offsetEnd)
      this.#findings.checkpoints.set(RECOVERY_POINT_CHECKPOINT_FILE, offsetEnd)
    return null
  }

  async #reaches(offset: number): Promise<boolean> {
    const files = this.#files
    return files.segments.includes(offset) || (await files.soundEnd(offset - 1, offset)) === offset
  }

  #correct(file: string, stored: number, offset: number): number {
    this.#findings.checkpoints.set(file, offset)
    const message = `${this.#path}/${file} gives offset ${stored}, but the log's other files show ${offset}`
    this.#warn('log.checkpoint.unreadable', message)
    return offset
  }

  #warn(event: string, message: string): void {
    this.#findings.events.push({ level: 'warn', event, message })
  }
}

/** True if one flipped bit turns the decimal text of one number into that of the other. */
function differInOneBit(a: number, b: number): boolean {
  const bits = BigInt(`0x${a}`) ^ BigInt(`0x${b}`)
  return String(a).length === String(b).length && bits > 0n && (bits & (bits - 1n)) === 0n
}
