/** Turns the archiver's activity into status reports, and into events for the broker's log. */
import type { Clock, Timer } from '#foundation/io'
import type { ReportedGap, ReportedLine, ReportedPoint } from '#kafka/http-reports'
import { ArchiveError, clauseOf } from '#storage/archive'
import type { Archiver, ArchiverEvent, Gap, Line, Point } from '#storage/archive'
import { partitionOfLog } from '../names.ts'
import type { BackupEvent, BackupStatus } from './link.ts'

/** A round that finds nothing new has no event, so the status is looked at this often. */
const LOOK_MS = 1_000
/**
 * A round gives no exact point while a topic is created or deleted, or a leader changes. Nobody needs
 * to act on that unless it lasts for this long.
 */
const PATIENCE_MS = 30_000
const HOW_TO_BEGIN =
  'All brokers must see the same folder. To begin a new archive there, run: highwater config delete broker default backup.archive.begun'

export class StatusReporter {
  readonly #clock: Clock
  readonly #archiver: Pick<Archiver, 'status'>
  readonly #emit: (event: BackupEvent) => void
  #timer: Timer
  #lastFailure: Error | null = null
  #isFailureNew = false
  /** Null until the first round has ended: the point that the archiver finds proves nothing. */
  #isWorking: boolean | null = null
  /** By the monotonic clock. Null while there are no troubles. */
  #troubledSinceMs: number | null = null

  constructor(
    clock: Clock,
    archiver: Pick<Archiver, 'status'>,
    emit: (event: BackupEvent) => void,
  ) {
    this.#clock = clock
    this.#archiver = archiver
    this.#emit = emit
    this.#timer = clock.after(LOOK_MS, () => this.#look())
  }

  status(withEnds: boolean): Omit<BackupStatus, 'sharesDisk'> {
    const { line, point, gaps, holes, ...figures } = this.#archiver.status
    const holeSet = new Set(holes)
    return {
      ...figures,
      ...(line && { line: reportedLine(line) }),
      point: point && reportedPoint(point, withEnds),
      troubles: this.#troubles(),
      gaps: gaps.map((gap) => reportedGap(gap, holeSet.has(gap))),
    }
  }

  take(event: ArchiverEvent): void {
    if (event.kind === 'gap') this.#emit({ kind: 'gap', gap: reportedGap(event.gap, event.isHole) })
    else if (event.kind === 'warning' || event.kind === 'damage') this.#emit(event)
    else if (event.kind === 'fork') this.#emit(event)
    else if (event.kind === 'renewal') this.#emit({ kind: 'warning', message: renewalText(event) })
    else if (event.kind === 'point' && this.#troubles().length === 0) this.#works(event.point.id)
    else if (event.kind === 'failure') [this.#lastFailure, this.#isFailureNew] = [event.error, true]
  }

  close(): void {
    this.#timer.cancel()
  }

  #troubles(): string[] {
    const failure = this.#lastFailure
    const isLost = failure instanceof ArchiveError && failure.code === 'NO_ARCHIVE'
    return this.#archiver.status.troubles.map((text) =>
      isLost && text === failure.message ? `${text}. ${HOW_TO_BEGIN}` : text,
    )
  }

  #look(): void {
    this.#timer = this.#clock.after(LOOK_MS, () => this.#look())
    const { point, condition } = this.#archiver.status
    const troubles = this.#troubles()
    const nowMs = this.#clock.monotonicMs()
    this.#troubledSinceMs = troubles.length > 0 ? (this.#troubledSinceMs ?? nowMs) : null
    if (this.#troubledSinceMs !== null) {
      const isFailure = this.#isFailureNew || condition !== 'whole'
      if (isFailure || nowMs - this.#troubledSinceMs >= PATIENCE_MS) this.#isWorking = false
      if (this.#isWorking === false) this.#emit({ kind: 'troubles', troubles })
    } else if (this.#isFailureNew) {
      // A cleaning has failed, or a round that the next one has made up for.
      this.#emit({ kind: 'warning', message: this.#lastFailure?.message ?? '' })
    } else if (point !== null && this.#isWorking !== null) this.#works(point.id)
    this.#isFailureNew = false
  }

  #works(pointId: string): void {
    if (this.#isWorking !== true) this.#emit({ kind: 'exact', pointId })
    this.#isWorking = true
    this.#troubledSinceMs = null
  }
}

function renewalText({ log }: { log: string }): string {
  return `The backup copies all of the compacted log ${log} anew, because it may have missed a tombstone. If that happens often, raise the topic's delete.retention.ms`
}

function reportedLine({ identity, others }: Line): ReportedLine {
  const { id, createdMs, forkCause } = identity
  return { id, createdMs, forkReason: forkCause === undefined ? null : clauseOf(forkCause), others }
}

function reportedPoint({ id, timeMs, logs }: Point, withEnds: boolean): ReportedPoint {
  let sizeBytes = 0
  const topics = new Map<string, { topic: string; topicId: string; ends: number[] }>()
  for (const [log, { extents, end }] of logs) {
    for (const extent of extents) sizeBytes += extent.sizeBytes
    const which = withEnds ? partitionOfLog(log) : null
    if (which === null) continue
    const { topic, topicId, partition } = which
    const known = topics.get(topicId) ?? { topic, topicId, ends: [] }
    known.ends[partition] = end
    topics.set(topicId, known)
  }
  return { id, timeMs, sizeBytes, ...(withEnds && { topics: [...topics.values()] }) }
}

function reportedGap(gap: Gap, isHole: boolean): ReportedGap {
  const { log, offset, offsetEnd, noticedMs } = gap
  const { topic = log, topicId = '', partition = -1 } = partitionOfLog(log) ?? {}
  return { topic, partition, offset, offsetEnd, noticedMs, ...(isHole && { hole: { topicId } }) }
}
