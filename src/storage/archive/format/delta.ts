/**
 * Computes the difference between two points of an archive, applies such a difference to a log, and
 * tracks which packs a point needs. A base is the difference from {@link NOTHING}.
 */
import { isSameList, present } from '#foundation/base'
import type { ArchivedLog, Block, Extent, Gap, Pack, PointContent } from '../point.ts'

export type Holdings = Pick<PointContent, 'logs' | 'files' | 'gaps'>

export const NOTHING: Holdings = { logs: new Map(), files: new Map(), gaps: [] }

/** Keeps some of the old extents, drops the next ones, and puts others in their place. */
export interface Splice {
  readonly keptCount: number
  readonly droppedCount: number
  readonly added: readonly Extent[]
}

export interface LogEdit extends Omit<ArchivedLog, 'extents'> {
  /** The old extents behind the last splice stay. */
  readonly splices: readonly Splice[]
}

export interface Delta {
  /** Null for one that is gone. */
  readonly logs: ReadonlyMap<string, LogEdit | null>
  readonly files: ReadonlyMap<string, readonly Block[] | null>
  /** Null if they are the same. */
  readonly gaps: readonly Gap[] | null
}

/** A log or file that is the same object in both costs one comparison. */
export function deltaOf(before: Holdings, after: Holdings): Delta {
  return {
    logs: changesOf(before.logs, after.logs, editOf),
    files: changesOf(before.files, after.files, (old, blocks) =>
      old !== undefined && isSameList(old, blocks) ? undefined : blocks,
    ),
    gaps: isSameList(before.gaps, after.gaps) ? null : after.gaps,
  }
}

function changesOf<T, C>(
  before: ReadonlyMap<string, T>,
  after: ReadonlyMap<string, T>,
  changeOf: (old: T | undefined, value: T) => C | undefined,
): Map<string, C | null> {
  const changes = new Map<string, C | null>()
  let stayingCount = 0
  for (const [name, value] of after) {
    const old = before.get(name)
    if (old !== undefined) stayingCount += 1
    const change = old === value ? undefined : changeOf(old, value)
    if (change !== undefined) changes.set(name, change)
  }
  if (stayingCount < before.size) {
    for (const name of before.keys()) if (!after.has(name)) changes.set(name, null)
  }
  return changes
}

function editOf(old: ArchivedLog | undefined, log: ArchivedLog): LogEdit | undefined {
  const { start, end, wholeCopyBytes, currentAtMs } = log
  const splices = splicesOf(old?.extents ?? [], log.extents)
  const isSame =
    splices.length === 0 &&
    old?.start === start &&
    old.end === end &&
    old.wholeCopyBytes === wholeCopyBytes &&
    old.currentAtMs === currentAtMs
  return isSame ? undefined : { start, end, wholeCopyBytes, currentAtMs, splices }
}

/** Both lists are in the order of their offsets, so one pass finds the extents that they share. */
function splicesOf(old: readonly Extent[], extents: readonly Extent[]): Splice[] {
  const splices: Splice[] = []
  if (old === extents) return splices
  let oldIndex = 0
  let index = 0
  for (;;) {
    const keptFrom = oldIndex
    while (index < extents.length && old[oldIndex] === extents[index]) {
      oldIndex += 1
      index += 1
    }
    if (oldIndex === old.length && index === extents.length) return splices
    const droppedFrom = oldIndex
    const addedFrom = index
    // Ends at the next shared extent, or when both lists have ended.
    while (old[oldIndex] !== extents[index]) {
      const oldExtent = old[oldIndex]
      const extent = extents[index]
      if (extent === undefined || (oldExtent?.offset ?? Infinity) <= extent.offset) oldIndex += 1
      else index += 1
    }
    splices.push({
      keptCount: droppedFrom - keptFrom,
      droppedCount: oldIndex - droppedFrom,
      added: extents.slice(addedFrom, index),
    })
  }
}

/** Null if the edit counts more extents than `old` has. */
export function edited(old: ArchivedLog | undefined, edit: LogEdit): ArchivedLog | null {
  const { start, end, wholeCopyBytes, currentAtMs, splices } = edit
  const oldExtents = old?.extents ?? []
  const extents: Extent[] = []
  let index = 0
  for (const { keptCount, droppedCount, added } of splices) {
    if (index + keptCount + droppedCount > oldExtents.length) return null
    for (const keptEnd = index + keptCount; index < keptEnd; index++) {
      extents.push(oldExtents[index] as Extent)
    }
    index += droppedCount
    for (const extent of added) extents.push(extent)
  }
  return {
    start,
    end,
    extents: extents.concat(oldExtents.slice(index)),
    wholeCopyBytes,
    currentAtMs,
  }
}

/** Whether the offsets are whole numbers, and the extents in order and below the end. */
export function isInOrder({ start, end, extents }: ArchivedLog): boolean {
  let reached = 0
  for (const { offset, offsetEnd } of extents) {
    if (!Number.isInteger(offset) || !Number.isInteger(offsetEnd)) return false
    if (offset < reached || offsetEnd <= offset) return false
    reached = offsetEnd
  }
  return Number.isInteger(start) && Number.isInteger(end) && start >= 0 && reached <= end
}

export function forEachAdded({ logs, files }: Delta, visit: (block: Block) => void): void {
  for (const edit of logs.values()) {
    for (const { added } of edit?.splices ?? []) for (const extent of added) visit(extent)
  }
  for (const blocks of files.values()) for (const block of blocks ?? []) visit(block)
}

function forEachDropped(
  before: Holdings,
  { logs, files }: Delta,
  visit: (block: Block) => void,
): void {
  for (const [name, edit] of logs) {
    const extents = before.logs.get(name)?.extents ?? []
    let index = 0
    const splices = edit?.splices ?? [{ keptCount: 0, droppedCount: extents.length }]
    for (const { keptCount, droppedCount } of splices) {
      index += keptCount
      for (const end = index + droppedCount; index < end; index++) visit(extents[index] as Extent)
    }
  }
  for (const name of files.keys()) for (const block of before.files.get(name) ?? []) visit(block)
}

/** Which packs a point needs, kept up to date at the cost of what changes. */
export class PackUse {
  readonly #packs = new Map<string, Pack>()
  readonly #blockCounts = new Map<string, { count: number }>()

  /** Changes with each {@link apply}. */
  get packs(): ReadonlyMap<string, Pack> {
    return this.#packs
  }

  /**
   * Returns the packs that are needed no more.
   *
   * @param packs has the pack of each added block
   */
  apply(before: Holdings, delta: Delta, packs: ReadonlyMap<string, Pack>): string[] {
    forEachAdded(delta, ({ pack }) => {
      const blocks = this.#blockCounts.get(pack)
      if (blocks !== undefined) return void (blocks.count += 1)
      this.#blockCounts.set(pack, { count: 1 })
      this.#packs.set(pack, present(packs.get(pack), 'an added block lies in a known pack'))
    })
    const freed: string[] = []
    forEachDropped(before, delta, ({ pack }) => {
      const blocks = present(this.#blockCounts.get(pack), 'a dropped block was counted')
      if (--blocks.count > 0) return
      this.#blockCounts.delete(pack)
      this.#packs.delete(pack)
      freed.push(pack)
    })
    return freed
  }
}
