/** Brings the archive's copy of one log up to the end that a reading has found. */
import { present, retryDelayMs } from '../../base/index.ts'
import { Divergence } from '../errors.ts'
import { sizeOf } from '../point.ts'
import type { ArchivedLog, Block, Extent, Gap } from '../point.ts'
import type { Fetched, LogBounds, Want } from '../source.ts'
import type { Job } from './fetching.ts'
import { scanBatches } from './piece.ts'
import { RangeCopy } from './range-copy.ts'
import type { CopyTools } from './range-copy.ts'
import { Recopy } from './recopy.ts'
import { emptyLog, mayLackTombstone, nextOffsetOf, startingAt } from './rules.ts'

/** After so many new copies in a row that did not help, the next one waits. */
const RENEWALS_AT_ONCE = 4
const RENEWAL_DELAY_MS = { first: 10_000, max: 15 * 60_000 }

export interface FollowTools extends CopyTools {
  /** Hears that a log is copied anew because it may lack a tombstone. */
  onRenewal(log: string): void
}

export class FollowedLog implements Job {
  readonly log: string
  /** What the next point says about the log. */
  archived: ArchivedLog
  /** Why {@link archived} may differ from the log at the last reading, although it is not behind. */
  doubt: string | null = null
  /** Counts the times that extents were dropped for another reason than the log's start. */
  generation = 0
  readonly #tools: FollowTools
  /** The log's end in the last point. Null until a point has its complete first copy. */
  #pointEnd: number | null
  #bounds: LogBounds | null = null
  /** The version of which the source has confirmed the last extent. */
  #checkedVersion: number | null = null
  /** When the last reading began, or 0 if it had doubts. */
  #readingMs = 0
  /** As in {@link archived}, which is left alone while only this would change. */
  #currentAtMs: number
  /** When the source last answered, which was before it read the next answer. */
  #askedMs = 0
  #tail: RangeCopy | null = null
  /** Replaces all extents. Until it is complete, points keep the old ones. */
  #renewal: Recopy | null = null
  #renewalCount = 0
  #nextRenewalMs = 0
  /** See {@link noteAbsence}. It holds until the copy has caught up, or is made anew. */
  #wasUnwatched = false

  constructor(tools: FollowTools, log: string, archived: ArchivedLog, pointEnd: number | null) {
    this.#tools = tools
    this.log = log
    this.archived = archived
    this.#pointEnd = pointEnd
    this.#currentAtMs = archived.currentAtMs
  }

  get tombstoneMs(): number | null {
    return this.#bounds?.tombstoneMs ?? null
  }

  /** How many offsets are still to copy. */
  get backlog(): number {
    const copy = this.#renewal?.copy ?? this.#tail
    return copy === null ? 0 : (this.#bounds?.end ?? 0) - copy.next
  }

  /** Blocks that only a later point will name. */
  get pending(): readonly Block[] {
    return this.#renewal?.copy.extents ?? []
  }

  get bufferedBytes(): number {
    return (this.#renewal?.copy ?? this.#tail)?.bufferedBytes ?? 0
  }

  /** Nobody has read the log's settings for long, so it may have dropped tombstones at any age. */
  noteAbsence(): void {
    this.#wasUnwatched = this.archived.extents.length > 0
  }

  /** Makes the next reading copy the log from its start. */
  dropCopy(): void {
    this.archived = emptyLog(this.archived.start)
    this.generation++
  }

  /**
   * Sets the goal.
   *
   * @param isSure the reading has no doubts
   * @returns true if the log needs a fetch
   */
  aim(bounds: LogBounds, readingMs: number, isSure: boolean): boolean {
    this.#bounds = bounds
    this.#askedMs = readingMs
    this.#readingMs = isSure ? readingMs : 0
    this.doubt = this.#tail = null
    this.archived = startingAt(this.archived, bounds.start)
    if (this.archived.extents.length === 0) {
      this.#renewal = null
      this.#checkedVersion = bounds.version
      const { start, end } = this.archived
      if (bounds.start < start || bounds.end < end) this.archived = emptyLog(bounds.start)
    }
    if (this.#renewal !== null) return true
    if (bounds.end !== this.archived.end || bounds.version !== this.#checkedVersion) {
      return this.#goOn()
    }
    this.#currentAtMs = Math.max(this.#currentAtMs, this.#readingMs)
    this.#renewalCount = this.#nextRenewalMs = 0
    this.#wasUnwatched = false
    return false
  }

  /** Notes that {@link archived} enters a point. Returns the records that no point has got. */
  enterPoint(noticedMs: number): Gap | null {
    const { start, end } = this.archived
    const offset = this.#pointEnd
    if (offset !== null || end === this.#bounds?.end) this.#pointEnd = end
    if (offset === null || offset >= start) return null
    return { log: this.log, offset, offsetEnd: start, noticedMs }
  }

  want(): Want {
    return present(this.#renewal ?? this.#tail, 'a queued log has a copy').want(this.log)
  }

  async take(answer: Fetched, nowMs: number): Promise<boolean> {
    const wantsMore =
      this.#renewal === null
        ? await this.#takeTail(answer, nowMs)
        : await this.#takeRenewal(this.#renewal, answer, nowMs)
    this.#askedMs = nowMs
    return wantsMore
  }

  async flush(): Promise<void> {
    if (this.#renewal !== null) return this.#renewal.copy.flush()
    if (this.#tail === null) return
    await this.#tail.flush()
    this.#append(this.#tail.extents.splice(0))
  }

  async #takeTail(answer: Fetched, nowMs: number): Promise<boolean> {
    const tail = present(this.#tail, 'a queued log has a copy')
    if (answer.kind === 'failed') return this.#fail(answer.reason)
    if (answer.kind === 'removed') return this.#skipTo(answer.start)
    if (answer.kind === 'diverged') return this.#stepBack()
    const scan = scanBatches(answer.bytes, tail.next, tail.until)
    if (tail.overlaps(scan)) return this.#stepBack()
    // A tombstone outlives the values of its key, so only one for what is archived can be missed.
    if (!tail.followsBatch) this.#currentAtMs = this.#askedMs
    if (scan.holeEnd > this.archived.end) {
      this.doubt = `The log ${this.log} was compacted while it was copied.`
      const isLate = mayLackTombstone(this.#currentAtMs, nowMs, this.tombstoneMs)
      if (tail.followsBatch && (isLate || this.#wasUnwatched)) {
        await this.flush()
        return this.#renew(nowMs)
      }
    }
    await tail.keep(scan)
    if (scan.problem !== null) return this.#fail(scan.problem)
    return tail.isComplete ? this.#arrive(tail) : true
  }

  async #takeRenewal(renewal: Recopy, answer: Fetched, nowMs: number): Promise<boolean> {
    const step = await renewal.take(answer, nowMs, this.tombstoneMs)
    if (step.kind === 'more') return true
    if (step.kind === 'failed') return this.#fail(step.reason)
    this.#renewal = null
    this.doubt = `The log ${this.log} was compacted while it was copied.`
    if (step.kind === 'removed') this.archived = startingAt(this.archived, step.start)
    if (step.kind !== 'done') return this.#renew(nowMs)
    const { extents, from, until } = renewal.copy
    const [wholeCopyBytes, currentAtMs] = [sizeOf(extents), renewal.beganMs]
    const fresh = { start: from, end: until, extents, wholeCopyBytes, currentAtMs }
    this.archived = startingAt(fresh, this.archived.start)
    this.#currentAtMs = currentAtMs
    this.#wasUnwatched = false
    this.generation++
    return this.#goOn()
  }

  /** Copies on from the last extent, or only checks it if there is nothing to copy. */
  #goOn(): true {
    const { end } = present(this.#bounds, 'a queued log has a goal')
    const last = this.archived.extents.at(-1)
    this.#tail = new RangeCopy(this.#tools, nextOffsetOf(this.archived), end, last)
    return true
  }

  #arrive(tail: RangeCopy): false {
    const { end, version } = present(this.#bounds, 'a queued log has a goal')
    this.#tail = null
    if (end < tail.from) {
      this.doubt ??= `The log ${this.log} ends at offset ${end}, but the archive has it up to ${tail.from}.`
      return false
    }
    this.#checkedVersion = version
    this.#wasUnwatched = false
    this.#currentAtMs = Math.max(this.#currentAtMs, this.#readingMs)
    this.#append(tail.extents)
    if (this.archived.end !== end) this.archived = { ...this.archived, end }
    if (this.archived.wholeCopyBytes === 0 && this.archived.extents.length > 0) {
      this.archived = { ...this.archived, wholeCopyBytes: sizeOf(this.archived.extents) }
    }
    if (this.doubt === null) this.#renewalCount = this.#nextRenewalMs = 0
    return false
  }

  #append(fresh: readonly Extent[]): void {
    const last = fresh.at(-1)
    if (last === undefined) return
    const { end, extents } = this.archived
    this.archived = {
      ...this.archived,
      end: Math.max(end, last.offsetEnd),
      extents: extents.concat(fresh),
      currentAtMs: this.#currentAtMs,
    }
  }

  #renew(nowMs: number): boolean {
    const { start } = this.archived
    const { end } = present(this.#bounds, 'a queued log has a goal')
    this.#tail = null
    if (end <= start) return false
    if (nowMs < this.#nextRenewalMs) {
      this.doubt = `The log ${this.log} drops its tombstones faster than it can be copied. Let it keep them longer.`
      return false
    }
    const waitCount = ++this.#renewalCount - RENEWALS_AT_ONCE
    if (waitCount >= 0) {
      const { first, max } = RENEWAL_DELAY_MS
      this.#nextRenewalMs = nowMs + retryDelayMs(waitCount, max, first)
    }
    this.#tools.onRenewal(this.log)
    this.#renewal = new Recopy(this.#tools, { from: start, until: end, part: null }, nowMs)
    return true
  }

  async #skipTo(start: number): Promise<boolean> {
    const { next, until } = present(this.#tail, 'a queued log has a copy')
    if (start <= next) return this.#fail(`it starts at offset ${start}, but lacks ${next}`)
    this.doubt = `The log ${this.log} removed records while it was copied.`
    this.archived = startingAt(this.archived, start)
    this.#tail = null
    return start < until && this.#goOn()
  }

  /** Drops the last extent. A compacted log drops all: they may lack what the lost records replaced. */
  async #stepBack(): Promise<boolean> {
    const { start, tombstoneMs, mayBeCut } = present(this.#bounds, 'a queued log has a goal')
    if (this.#tail?.followsBatch !== true) return this.#fail('it was cut after the reading')
    if (!mayBeCut) {
      const evidence = `The log ${this.log} has lost archived records below offset ${this.#tail.next}`
      throw new Divergence('cut', evidence)
    }
    await this.flush()
    const extents = tombstoneMs === null ? this.archived.extents.slice(0, -1) : []
    const end = extents.at(-1)?.offsetEnd
    this.archived = end === undefined ? emptyLog(start) : { ...this.archived, extents, end }
    this.doubt = `The log ${this.log} was cut while it was copied.`
    this.generation++
    return this.#goOn()
  }

  async #fail(reason: string): Promise<false> {
    await this.flush()
    this.#tail = null
    this.doubt = `Cannot read the log ${this.log}: ${reason}`
    return false
  }
}
