/** Turns what the archiver does into reports, and into news for the broker's log. */
import { ArchiveError } from '../../archive/index.ts'
import type { Archiver, ArchiverEvent } from '../../archive/index.ts'
import type { Clock, Timer } from '../../io/index.ts'
import type { News, Standing } from './link.ts'
import { reportedGap, reportedLine, reportedPoint } from './reported.ts'

/** A round that finds nothing new has no event, so the status is looked at this often. */
const LOOK_MS = 1_000
const HOW_TO_BEGIN =
  'All brokers must see the same folder. To begin a new archive there, run: highwater config delete broker default backup.archive.begun'

export class Watch {
  readonly #clock: Clock
  readonly #archiver: Pick<Archiver, 'status'>
  readonly #tell: (news: News) => void
  #timer: Timer
  #lastFailure: Error | null = null
  #isFailureNew = false
  /** Null until the first round has ended: the point that the archiver finds proves nothing. */
  #isWorking: boolean | null = null

  constructor(clock: Clock, archiver: Pick<Archiver, 'status'>, tell: (news: News) => void) {
    this.#clock = clock
    this.#archiver = archiver
    this.#tell = tell
    this.#timer = clock.after(LOOK_MS, () => this.#look())
  }

  standing(withEnds: boolean): Omit<Standing, 'sharesDisk'> {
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
    if (event.kind === 'gap') this.#tell({ kind: 'gap', gap: reportedGap(event.gap, event.isHole) })
    else if (event.kind === 'warning' || event.kind === 'damage') this.#tell(event)
    else if (event.kind === 'fork') this.#tell(event)
    else if (event.kind === 'renewal') this.#tell({ kind: 'warning', message: renewalText(event) })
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
    const { point } = this.#archiver.status
    const troubles = this.#troubles()
    if (troubles.length > 0) {
      this.#isWorking = false
      this.#tell({ kind: 'troubles', troubles })
    } else if (this.#isFailureNew) {
      // A cleaning has failed, or a round that the next one has made up for.
      this.#tell({ kind: 'warning', message: this.#lastFailure?.message ?? '' })
    } else if (point !== null && this.#isWorking !== null) this.#works(point.id)
    this.#isFailureNew = false
  }

  #works(pointId: string): void {
    if (this.#isWorking !== true) this.#tell({ kind: 'exact', pointId })
    this.#isWorking = true
  }
}

function renewalText({ log }: { log: string }): string {
  return `The backup copies all of the compacted log ${log} anew, because it may have missed a tombstone. If that happens often, raise the topic's delete.retention.ms`
}
