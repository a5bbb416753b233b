/**
 * Keeps the archived copy of a log small, by four tasks: merging small extents, moving extents out
 * of packs that are mostly unused, copying a compacted log again, and removing deleted records from
 * the first extent. Each task copies a range from the source again. If compaction has changed a
 * range in the middle of a log, merging and moving read the range from the archive instead.
 */
import { present, retryDelayMs } from '#foundation/base'
import type { Archive } from '../archive.ts'
import { sizeOf } from '../point.ts'
import type { Block } from '../point.ts'
import type { Fetched, FetchRange } from '../source.ts'
import type { Job } from './fetching.ts'
import type { FollowedLog } from './followed-log.ts'
import type { CopyTools } from './range-copy.ts'
import { Recopy } from './recopy.ts'
import { move } from './repack.ts'
import { isRefreshDue, replacing, spanInPacks, spanToMerge } from './rules.ts'
import type { Span } from './rules.ts'

const RUNNING_MAX = 256
const RETRY_DELAY_MS = { first: 10_000, max: 6 * 3_600_000 }

/** The next piece of upkeep that a log needs, or null. */
function spanToRecopy(log: FollowedLog, sparsePacks: ReadonlySet<string>): Span | null {
  const { extents, start } = log.archived
  const holeEnd = log.holes.open.at(-1)?.offsetEnd
  // Only a new copy lacks what compaction has removed, so one is due also if the log does not grow.
  const isDue = (log.isOld && extents.length > 0) || isRefreshDue(log.archived)
  if (holeEnd === undefined && log.tombstoneMs !== null && isDue) {
    return { index: 0, indexEnd: extents.length }
  }
  // Later points must not hold deleted records.
  if (holeEnd === undefined && (extents[0]?.offset ?? start) < start)
    return { index: 0, indexEnd: 1 }
  // A range begins where the extent before it ends, and must not reach into a hole.
  const first = holeEnd === undefined ? 0 : extents.filter((it) => it.offset < holeEnd).length + 1
  const later = first === 0 ? extents : extents.slice(first)
  const span = spanToMerge(later) ?? spanInPacks(later, sparsePacks)
  return span && { index: first + span.index, indexEnd: first + span.indexEnd }
}

class Upkeep implements Job {
  readonly log: string
  /** After a failure, the time before which the log gets no other upkeep. Null if all went well. */
  retryAtMs: number | null = null
  /** It has ended because compaction has changed its range. */
  needsMove = false
  /** Failures in a row, with those of the log's earlier upkeep. */
  failureCount: number
  readonly #tools: CopyTools
  readonly #followed: FollowedLog
  readonly #generation: number
  readonly #recopy: Recopy
  #isWhole = false

  constructor(
    tools: CopyTools,
    followed: FollowedLog,
    span: Span,
    { nowMs, failureCount }: { nowMs: number; failureCount: number },
  ) {
    this.log = followed.log
    this.failureCount = failureCount
    this.#tools = tools
    this.#followed = followed
    this.#generation = followed.generation
    this.#recopy = this.#begin(span, nowMs)
  }

  /** Blocks that only a later point will name. */
  get pending(): readonly Block[] {
    return this.#recopy.copy.extents
  }

  get bufferedBytes(): number {
    return this.#recopy.copy.bufferedBytes
  }

  want(): FetchRange {
    return this.#recopy.want(this.log)
  }

  flush(): Promise<void> {
    return this.#recopy.copy.flush()
  }

  async take(answer: Fetched, nowMs: number): Promise<boolean> {
    const { generation, archived, tombstoneMs } = this.#followed
    const { range } = this.#recopy
    if (generation !== this.#generation || archived.start >= range.until) return false
    // Even a compacted log has its last batch, so this source lags. Its silence must erase nothing.
    if (answer.kind === 'batches' && answer.bytes.length === 0) return this.#giveUp(nowMs)
    const { kind } = await this.#recopy.take(answer, nowMs, tombstoneMs)
    if (kind === 'more') return true
    const hasDeleted = (this.#recopy.copy.extents[0]?.offset ?? Infinity) < range.from
    if (kind === 'done' && !hasDeleted) return this.#replace()
    if (kind !== 'changed' || range.part === null) return this.#giveUp(nowMs)
    this.needsMove = true
    return false
  }

  #begin({ index, indexEnd }: Span, nowMs: number): Recopy {
    const { start, extents } = this.#followed.archived
    const until = present(extents[indexEnd - 1], 'a span has an extent').offsetEnd
    const previous = extents[index - 1]
    const part = previous === undefined ? null : { previous, old: extents.slice(index, indexEnd) }
    this.#isWhole = indexEnd - index === extents.length
    return new Recopy(this.#tools, { from: previous?.offsetEnd ?? start, until, part }, nowMs)
  }

  #replace(): false {
    const old = this.#followed.archived
    const { range, copy } = this.#recopy
    const fresh = copy.extents.filter(({ offsetEnd }) => offsetEnd > old.start)
    const extents = replacing(old.extents, range, fresh)
    const wholeCopyBytes = this.#isWhole ? sizeOf(copy.extents) : old.wholeCopyBytes
    this.#followed.archived = { ...old, extents, wholeCopyBytes }
    if (this.#isWhole) this.#followed.isOld = false
    return false
  }

  #giveUp(nowMs: number): false {
    const { first, max } = RETRY_DELAY_MS
    this.retryAtMs = nowMs + retryDelayMs(this.failureCount++, max, first)
    return false
  }
}

/** Which logs may need upkeep, and the upkeep that is under way. */
export class UpkeepQueue {
  readonly running = new Map<string, Upkeep>()
  sparsePacks: ReadonlySet<string> = new Set()
  readonly #tools: CopyTools
  readonly #archive: Archive
  readonly #toMove = new Set<FollowedLog>()
  readonly #candidates = new Set<FollowedLog>()
  readonly #failed = new Map<string, Upkeep>()
  /** All that {@link refill} has begun and not yet seen ended. */
  readonly #begun = new Map<FollowedLog, Upkeep>()

  constructor(tools: CopyTools, archive: Archive) {
    this.#archive = archive
    this.#tools = tools
  }

  consider(log: FollowedLog): void {
    this.#candidates.add(log)
  }

  forget(log: FollowedLog): void {
    this.#candidates.delete(log)
    this.#toMove.delete(log)
    this.#begun.delete(log)
    this.#failed.delete(log.log)
    this.running.delete(log.log)
  }

  /** Takes note of the upkeep that has ended, and begins more. Returns the logs of the former. */
  refill(nowMs: number): FollowedLog[] {
    const ended: FollowedLog[] = []
    for (const [log, upkeep] of this.#begun) {
      if (this.running.has(log.log)) continue
      this.#begun.delete(log)
      if (upkeep.retryAtMs === null) this.#failed.delete(log.log)
      else this.#failed.set(log.log, upkeep)
      if (upkeep.needsMove) this.#toMove.add(log)
      else this.#candidates.add(log)
      ended.push(log)
    }
    for (const log of this.#candidates) {
      if (this.running.size >= RUNNING_MAX) break
      const failed = this.#failed.get(log.log)
      if (nowMs < (failed?.retryAtMs ?? 0)) continue
      this.#candidates.delete(log)
      const span =
        this.#begun.has(log) || this.#toMove.has(log) ? null : spanToRecopy(log, this.sparsePacks)
      if (span === null) continue
      const failureCount = failed?.failureCount ?? 0
      const upkeep = new Upkeep(this.#tools, log, span, { nowMs, failureCount })
      this.#begun.set(log, upkeep)
      this.running.set(log.log, upkeep)
    }
    return ended
  }

  /** Does the upkeep that needs the archive's own bytes, one log at a time. */
  async *moves(): AsyncGenerator<{ log: FollowedLog; sizeBytes: number }> {
    for (const log of this.#toMove) {
      this.#toMove.delete(log)
      const span = spanToRecopy(log, this.sparsePacks)
      // The source serves a range that begins with the log, after the next point.
      if (span === null || span.index === 0) continue
      const moved = await move(this.#archive, this.#tools, log.archived.extents, span)
      if (moved === null) continue
      log.archived = { ...log.archived, extents: moved.extents }
      yield { log, sizeBytes: moved.sizeBytes }
    }
  }
}
