/**
 * Remembers each transaction's answer (its result or refusal) under the hash of its id, so that a
 * retry gets the same answer, and expires the ids after `keepIdsMs`.
 *
 * No date is compared. The store has a time of its own, which only records advance
 * (`stopwatch.ts`). An id gets its deadline at the first advance that is not before its own record,
 * so it is never charged for time that had passed before it was stored.
 */
import { Entry } from './pages/entry.ts'
import { HashedPages } from './pages/hashed-pages.ts'
import type { PageList } from './pages/hashed-pages.ts'
import type { Memory } from './pages/memory.ts'

/** Its hash. With the 23 characters in front of an answer's JSON, an id counts 45 bytes. */
const ID_BYTES = 22
/** Ids expire in groups, of a hundredth of their life. */
const GROUP_COUNT = 100
/** Fewer pages are copied when they join a group, which would otherwise consist of half-empty ones. */
const JOINED_PAGES_MIN = 8

/** Ids in the order in which they were stored. */
interface IdGroup {
  pages: PageList
  sizeBytes: number
}

export type IdGroups = Map<number, IdGroup>

const given = new Entry()
const found = new Entry()

export function answerBytes(answer: string): number {
  return ID_BYTES + Buffer.byteLength(answer)
}

export class Answers {
  timeMs = 0
  sizeBytes = 0
  /** The ids without a deadline, by their `keepIdsMs`. */
  readonly recent: IdGroups = new Map()
  /** The others, by their deadline. */
  readonly dated: IdGroups = new Map()
  readonly entries: HashedPages

  constructor(memory: Memory) {
    this.entries = new HashedPages(memory)
  }

  get count(): number {
    return this.entries.count
  }

  get(id: string): string | undefined {
    return this.entries.find(given.encode(id), found) ? found.value() : undefined
  }

  /** @param group from {@link groupOf} */
  add(group: IdGroup, entry: Entry): void {
    if (!this.entries.add(group.pages, entry)) throw new Error('an id is stored twice')
    group.sizeBytes += ID_BYTES + entry.valueBytes
    this.sizeBytes += ID_BYTES + entry.valueBytes
  }

  remember(id: string, answer: string, keepIdsMs: number): void {
    this.add(groupOf(this.recent, keepIdsMs), given.encode(id, answer))
  }

  advance(elapsedMs: number): void {
    this.timeMs += elapsedMs
    for (const [keepMs, ids] of this.recent) {
      const stepMs = Math.ceil(keepMs / GROUP_COUNT)
      // The extra step allows for clocks that run fast.
      const group = groupOf(this.dated, (Math.ceil((this.timeMs + keepMs) / stepMs) + 1) * stepMs)
      group.sizeBytes += ids.sizeBytes
      if (group.pages.length > 0 && ids.pages.length < JOINED_PAGES_MIN)
        this.entries.drop(ids.pages, (entry) => this.entries.add(group.pages, entry))
      else for (const page of ids.pages) group.pages.push(page)
    }
    this.recent.clear()
    for (const [deadlineMs, ids] of this.dated) {
      if (deadlineMs > this.timeMs) continue
      this.entries.drop(ids.pages)
      this.sizeBytes -= ids.sizeBytes
      this.dated.delete(deadlineMs)
    }
    this.entries.shrink()
  }

  /** Keeps only the ids, each with an empty answer. It copies them all. */
  erase(): void {
    this.sizeBytes = 0
    for (const group of [...this.dated.values(), ...this.recent.values()]) {
      const { pages } = group
      Object.assign(group, { pages: [], sizeBytes: 0 })
      this.entries.drop(pages, (entry) =>
        this.add(group, entry.point(entry.slab, entry.start, entry.keyBytes, 0)),
      )
    }
  }
}

/** Creates it if it is missing. The caller must then add an id. */
export function groupOf(groups: IdGroups, key: number): IdGroup {
  let group = groups.get(key)
  if (group === undefined) groups.set(key, (group = { pages: [], sizeBytes: 0 }))
  return group
}
