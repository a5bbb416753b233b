/**
 * Brings the archive's copy of one log up to the end offset that the latest reading of the source
 * has found, and fills the copy's holes (holes.ts).
 */
import { present, retryDelayMs } from '#foundation/base'
import { Divergence } from '../errors.ts'
import { sizeOf } from '../point.ts'
import type { ArchivedLog, Block, Extent, Gap } from '../point.ts'
import type { Fetched, LogBounds, FetchRange } from '../source.ts'
import type { Job } from './fetching.ts'
import { DamageSearch, Holes } from './holes.ts'
import { scanBatches } from './piece.ts'
import { RangeCopy } from './range-copy.ts'
import type { CopyTools } from './range-copy.ts'
import { Recopy } from './recopy.ts'
import type { RecopyStep } from './recopy.ts'
import { emptyLog, mayLackTombstone, nextOffsetOf, replacing, startingAt } from './rules.ts'

/** After so many new copies in a row that did not help, the next one waits. */
const RENEWALS_AT_ONCE = 4
const RENEWAL_DELAY_MS = { first: 10_000, max: 15 * 60_000 }

export interface FollowTools extends CopyTools {
  /** For so long the source may try to repair a damaged batch, before the copy goes around it. */
  readonly repairMs: number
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
  /** A part of the copy is as old as the archive's retention. A whole new copy ends that. */
  isOld = false
  readonly holes: Holes
  readonly #tools: FollowTools
  /** The log's end in the last point. Null until a point has its complete first copy. */
  #pointEnd: number | null
  #bounds: LogBounds | null = null
  /** The version of which the source has confirmed the last extent. */
  #checkedVersion: number | null = null
  /** The source has answered about the last extent that an earlier run has copied. */
  #wasCompared = false
  /** When the last reading began, or 0 if it had doubts. */
  #readingMs = 0
  /** As in {@link archived}, which is left alone while only this would change. */
  #currentAtMs: number
  /** When the source last answered, which was before it read the next answer. */
  #askedMs = 0
  #tail: RangeCopy | null = null
  /** The copy of one hole. Holes come after the tail, which shows that the log was not cut. */
  #filling: RangeCopy | null = null
  /** Interrupts any copy that has met damage in the source. */
  #damageSearch: DamageSearch | null = null
  #damagedSinceMs: number | null = null
  /** Replaces all extents. Until it is complete, points keep the old ones. */
  #renewal: Recopy | null = null
  #renewalCount = 0
  #nextRenewalMs = 0
  /** See {@link noteAbsence}. It holds until the copy has caught up, or is made anew. */
  #wasUnwatched = false

  constructor(
    tools: FollowTools,
    log: string,
    archived: ArchivedLog,
    { pointEnd, holes }: { pointEnd: number | null; holes: readonly Gap[] },
  ) {
    this.holes = new Holes(log, holes)
    this.#tools = tools
    this.log = log
    this.archived = archived
    this.#pointEnd = pointEnd
    this.#currentAtMs = archived.currentAtMs
  }

  get tombstoneMs(): number | null {
    return this.#bounds?.tombstoneMs ?? null
  }

  /** False while the copy may be of another history than the source's. */
  get isProven(): boolean {
    return this.#wasCompared || this.archived.extents.length === 0
  }

  /** How many offsets are still to copy. */
  get backlog(): number {
    if (this.#filling !== null) return this.#filling.until - this.#filling.next
    const copy = this.#renewal?.copy ?? this.#tail
    return copy === null ? 0 : (this.#bounds?.end ?? 0) - copy.next
  }

  /** Blocks that only a later point will name. */
  get pending(): readonly Block[] {
    return this.#renewal?.copy.extents ?? []
  }

  get bufferedBytes(): number {
    return (this.#renewal?.copy ?? this.#filling ?? this.#tail)?.bufferedBytes ?? 0
  }

  /** Nobody has read the log's settings for long, so it may have dropped tombstones at any age. */
  noteAbsence(): void {
    this.#wasUnwatched = this.archived.extents.length > 0
  }

  /** Between two readings. The next one copies the log from its start. */
  dropCopy(): void {
    this.archived = emptyLog(this.archived.start)
    this.holes.fitTo(this.archived)
    this.#renewal = this.#tail = this.#filling = null
    this.isOld = false
    this.generation++
  }

  /**
   * Puts other extents in the place of some, between two rounds.
   *
   * @param successorOf null for an extent that is lost. The next reading copies its range again.
   */
  exchange(successorOf: (extent: Extent) => Extent | null, nowMs: number): void {
    const old = this.archived
    const extents: Extent[] = []
    for (const extent of old.extents) {
      const { offset, offsetEnd } = extent
      const successor = successorOf(extent)
      if (successor !== null) extents.push(successor)
      else this.holes.add({ offset: Math.max(offset, old.start), offsetEnd }, nowMs)
    }
    this.archived = { ...old, extents }
    this.generation++
    const end = nextOffsetOf(this.archived)
    if (end === nextOffsetOf(old)) return
    // The copy is as it was at some unknown time, since when the log may have dropped tombstones.
    this.archived = { ...this.archived, end, currentAtMs: (this.#currentAtMs = 0) }
    this.#pointEnd &&= Math.min(this.#pointEnd, end)
    this.noteAbsence()
    this.holes.fitTo(this.archived)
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
    this.doubt = this.#tail = this.#filling = this.#damageSearch = null
    this.archived = startingAt(this.archived, bounds.start)
    if (this.archived.extents.length === 0) {
      this.#renewal = null
      this.#checkedVersion = bounds.version
      const { start, end } = this.archived
      if (bounds.start < start || bounds.end < end) this.archived = emptyLog(bounds.start)
    }
    this.holes.fitTo(this.archived)
    if (this.#renewal !== null) return true
    const isChanged = bounds.end !== this.archived.end || bounds.version !== this.#checkedVersion
    if (isChanged || this.holes.isDue(readingMs)) return this.#goOn()
    this.#currentAtMs = Math.max(this.#currentAtMs, this.#readingMs)
    this.#renewalCount = this.#nextRenewalMs = 0
    this.#wasUnwatched = false
    return false
  }

  /** True if the log has removed records that no point has. */
  get hasMissedRecords(): boolean {
    return this.#pointEnd !== null && this.#pointEnd < this.archived.start
  }

  /**
   * Notes that {@link archived} enters a point. Returns the records that have gone for good since the
   * last, without those that their owner has deleted.
   *
   * @param expiredEnd see `Source.expiredEnds`
   */
  enterPoint(noticedMs: number, expiredEnd = Infinity): Gap[] {
    const { start, end } = this.archived
    const offset = this.#pointEnd
    if (offset !== null || end === this.#bounds?.end) this.#pointEnd = end
    this.holes.fitTo(this.archived)
    const lost = this.holes.takeLost()
    const offsetEnd = Math.min(start, expiredEnd)
    if (offset === null || offset >= offsetEnd) return lost
    return [...lost, { log: this.log, offset, offsetEnd, noticedMs }]
  }

  want(): FetchRange {
    const copy = this.#damageSearch ?? this.#renewal ?? this.#filling ?? this.#tail
    return present(copy, 'a queued log has a copy').want(this.log)
  }

  async take(answer: Fetched, nowMs: number): Promise<boolean> {
    const wantsMore = await this.#take(answer, nowMs)
    this.#askedMs = nowMs
    return wantsMore
  }

  async flush(): Promise<void> {
    if (this.#renewal !== null) return this.#renewal.copy.flush()
    const copy = this.#filling ?? this.#tail
    if (copy === null) return
    await copy.flush()
    if (copy === this.#filling) this.#insert(copy)
    else this.#append(copy)
  }

  async #take(answer: Fetched, nowMs: number): Promise<boolean> {
    if (this.#damageSearch !== null) return this.#takeProbe(this.#damageSearch, answer, nowMs)
    if (this.#filling !== null) return this.#takeFilling(this.#filling, answer, nowMs)
    const renewal = this.#renewal
    if (renewal === null) return this.#takeTail(answer, nowMs)
    return this.#followRenewal(renewal, await renewal.take(answer, nowMs, this.tombstoneMs), nowMs)
  }

  async #takeTail(answer: Fetched, nowMs: number): Promise<boolean> {
    const tail = present(this.#tail, 'a queued log has a copy')
    if (answer.kind === 'failed') return this.#fail(answer.reason)
    this.#wasCompared = true
    if (answer.kind === 'damaged') return this.#meetDamage(tail.next, answer.reason, nowMs)
    if (answer.kind === 'removed') return this.#skipTo(answer.start)
    if (answer.kind === 'diverged') return this.#stepBack()
    const scan = scanBatches(answer.bytes, tail.next, tail.until)
    if (tail.overlaps(scan)) return this.#stepBack()
    // A tombstone outlives the values of its key, so only one for what is archived can be missed.
    if (!tail.followsBatch) this.#currentAtMs = this.#askedMs
    // What the source could not read before is new to the archive, and may be old.
    const hole = this.holes.open.find(({ offsetEnd }) => offsetEnd > tail.next)
    if (scan.holeEnd > (hole?.offset ?? this.archived.end)) {
      this.doubt = `The log ${this.log} was compacted while it was copied.`
      const isLate = mayLackTombstone(this.#currentAtMs, nowMs, this.tombstoneMs)
      if (tail.followsBatch && (isLate || this.#wasUnwatched || hole !== undefined)) {
        await this.flush()
        return this.#renew(nowMs)
      }
    }
    await tail.keep(scan)
    if (scan.problem === null) return tail.isComplete ? this.#arrive(tail, nowMs) : true
    return scan.isDamaged
      ? this.#meetDamage(tail.next, scan.problem, nowMs)
      : this.#fail(scan.problem)
  }

  async #takeFilling(filling: RangeCopy, answer: Fetched, nowMs: number): Promise<boolean> {
    if (answer.kind === 'damaged') return this.#meetDamage(filling.next, answer.reason, nowMs)
    if (answer.kind !== 'batches') return this.#fail(reasonOf(answer))
    const scan = scanBatches(answer.bytes, filling.next, filling.until)
    if (scan.isDamaged) return this.#meetDamage(filling.next, scan.problem ?? '', nowMs)
    // Compaction may have removed a tombstone here whose value an earlier extent has.
    if (scan.holeEnd >= 0 || scan.problem !== null || filling.overlaps(scan)) {
      await this.flush()
      this.doubt = `The log ${this.log} was compacted while it was copied.`
      return this.#renew(nowMs)
    }
    await filling.keep(scan)
    return !filling.isComplete || this.#fillAfter(filling, nowMs)
  }

  /** Begins on the next hole that lies between extents. Returns false if there is none. */
  #fillAfter(done: RangeCopy | null, nowMs: number): boolean {
    if (done !== null) this.#insert(done)
    const { extents } = this.archived
    const hole = this.holes.open.find(({ offset }) => offset >= (done?.until ?? 0))
    this.#filling = null
    if (hole === undefined || hole.offset >= nextOffsetOf(this.archived)) {
      this.holes.noteTried(nowMs)
      if (this.holes.open.length === 0) this.#damagedSinceMs = null
      return false
    }
    const previous = extents.findLast(({ offsetEnd }) => offsetEnd <= hole.offset)
    this.#filling = new RangeCopy(this.#tools, hole.offset, hole.offsetEnd, previous)
    return true
  }

  async #meetDamage(offset: number, reason: string, nowMs: number): Promise<boolean> {
    this.#damagedSinceMs ??= nowMs
    if (Math.abs(nowMs - this.#damagedSinceMs) < this.#tools.repairMs) return this.#fail(reason)
    const { end } = present(this.#bounds, 'a queued log has a goal')
    this.#damageSearch = new DamageSearch(offset, Math.max(end, offset + 1))
    return this.#followDamageSearch(this.#damageSearch, nowMs)
  }

  #takeProbe(damageSearch: DamageSearch, answer: Fetched, nowMs: number): Promise<boolean> {
    if (answer.kind !== 'batches' && answer.kind !== 'damaged') return this.#fail(reasonOf(answer))
    if (!damageSearch.take(answer)) return this.#fail('it was repaired while it was read')
    return this.#followDamageSearch(damageSearch, nowMs)
  }

  async #followDamageSearch({ offsetEnd }: DamageSearch, nowMs: number): Promise<boolean> {
    if (offsetEnd === null) return true
    this.#damageSearch = null
    const renewal = this.#renewal
    if (renewal !== null)
      return this.#followRenewal(renewal, await renewal.skipTo(offsetEnd), nowMs)
    const copy = present(this.#filling ?? this.#tail, 'a queued log has a copy')
    await copy.skipTo(offsetEnd)
    if (!copy.isComplete) return true
    return copy === this.#filling ? this.#fillAfter(copy, nowMs) : this.#arrive(copy, nowMs)
  }

  async #followRenewal(renewal: Recopy, step: RecopyStep, nowMs: number): Promise<boolean> {
    if (step.kind === 'damaged') return this.#meetDamage(renewal.next, step.reason, nowMs)
    if (step.kind === 'more') return true
    if (step.kind === 'failed') return this.#fail(step.reason)
    this.#renewal = null
    this.doubt = `The log ${this.log} was compacted while it was copied.`
    if (step.kind === 'removed') this.archived = startingAt(this.archived, step.start)
    if (step.kind !== 'done') return this.#renew(nowMs)
    const { extents, skipped, from, until } = renewal.copy
    const [wholeCopyBytes, currentAtMs] = [sizeOf(extents), renewal.beganMs]
    const fresh = { start: from, end: until, extents, wholeCopyBytes, currentAtMs }
    this.archived = startingAt(fresh, this.archived.start)
    this.holes.replace({ offset: from, offsetEnd: Infinity }, skipped, nowMs)
    this.holes.fitTo(this.archived)
    this.holes.noteTried(nowMs)
    this.#currentAtMs = currentAtMs
    this.#wasUnwatched = this.isOld = false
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

  #arrive(tail: RangeCopy, nowMs: number): boolean {
    const { end, version } = present(this.#bounds, 'a queued log has a goal')
    this.#tail = null
    if (end < tail.from) {
      this.doubt ??= `The log ${this.log} ends at offset ${end}, but the archive has it up to ${tail.from}.`
      return false
    }
    this.#checkedVersion = version
    this.#wasUnwatched = false
    this.#currentAtMs = Math.max(this.#currentAtMs, this.#readingMs)
    this.#append(tail)
    if (this.archived.end !== end) this.archived = { ...this.archived, end }
    if (this.archived.wholeCopyBytes === 0 && this.archived.extents.length > 0) {
      this.archived = { ...this.archived, wholeCopyBytes: sizeOf(this.archived.extents) }
    }
    if (this.holes.open.length === 0) this.#damagedSinceMs = null
    if (this.holes.isDue(nowMs) && this.#fillAfter(null, nowMs)) return true
    if (this.doubt === null) this.#renewalCount = this.#nextRenewalMs = 0
    return false
  }

  /** Takes over what the tail has flushed. */
  #append(tail: RangeCopy): void {
    this.#noteHolesOf(tail)
    const fresh = tail.extents.splice(0)
    const { end, extents } = this.archived
    const ends = [fresh.at(-1), tail.skipped.at(-1)].map((last) => last?.offsetEnd ?? end)
    if (fresh.length === 0 && Math.max(...ends) === end) return
    this.archived = {
      ...this.archived,
      end: Math.max(end, ...ends),
      extents: extents.concat(fresh),
      currentAtMs: this.#currentAtMs,
    }
  }

  /** Takes over what the copy of a hole has flushed. */
  #insert(filling: RangeCopy): void {
    this.#noteHolesOf(filling)
    if (filling.extents.length === 0) return
    const extents = replacing(this.archived.extents, filling, filling.extents)
    this.archived = { ...this.archived, extents }
  }

  #noteHolesOf({ from, next, skipped }: RangeCopy): void {
    if (next > from) this.holes.replace({ offset: from, offsetEnd: next }, skipped, this.#askedMs)
  }

  #renew(nowMs: number): boolean {
    const { start } = this.archived
    const { end } = present(this.#bounds, 'a queued log has a goal')
    this.#tail = this.#filling = null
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
    this.holes.fitTo(this.archived)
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
    this.holes.fitTo(this.archived)
    this.doubt = `The log ${this.log} was cut while it was copied.`
    this.generation++
    return this.#goOn()
  }

  async #fail(reason: string): Promise<false> {
    await this.flush()
    this.#tail = this.#filling = this.#damageSearch = null
    this.doubt = `Cannot read the log ${this.log}: ${reason}`
    return false
  }
}

/** For an answer that ends the work until the next reading. */
function reasonOf(answer: Exclude<Fetched, { kind: 'batches' }>): string {
  if (answer.kind === 'removed') return 'it removed records after the reading'
  return answer.kind === 'diverged' ? 'it was cut after the reading' : answer.reason
}
