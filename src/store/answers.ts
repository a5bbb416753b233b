/**
 * The remembered answers, by the hashes of their ids, and when they expire.
 *
 * No date is compared. The store has a time of its own, which only records advance (`stopwatch.ts`).
 * An id gets its deadline at the first advance that is not before its own record, so it is never
 * charged for time that had passed before it was stored.
 */
import { ERASED_ANSWER } from './format.ts'

/** With the 23 characters in front of an answer's JSON, an id counts 160 bytes. */
const ID_BYTES = 137
/** Ids expire in groups, of a hundredth of their life. */
const GROUP_COUNT = 100

export type IdGroups = Map<number, string[]>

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
  readonly #byId = new Map<string, string>()

  get count(): number {
    return this.#byId.size
  }

  get(id: string): string | undefined {
    return this.#byId.get(id)
  }

  /** @param groups {@link recent} or {@link dated} */
  add(id: string, answer: string, groups: IdGroups, groupKey: number): void {
    const { size } = this.#byId
    if (this.#byId.set(id, answer).size === size) throw new Error('an id is stored twice')
    groupOf(groups, groupKey).push(id)
    this.sizeBytes += answerBytes(answer)
  }

  advance(elapsedMs: number): void {
    this.timeMs += elapsedMs
    for (const [keepMs, ids] of this.recent) {
      const stepMs = Math.ceil(keepMs / GROUP_COUNT)
      // The extra step allows for clocks that run fast.
      const group = groupOf(this.dated, (Math.ceil((this.timeMs + keepMs) / stepMs) + 1) * stepMs)
      for (const id of ids) group.push(id)
    }
    this.recent.clear()
    for (const [deadlineMs, ids] of this.dated) {
      if (deadlineMs > this.timeMs) continue
      for (const id of ids) {
        this.sizeBytes -= answerBytes(this.#byId.get(id) as string)
        this.#byId.delete(id)
      }
      this.dated.delete(deadlineMs)
    }
  }

  /** Keeps only the ids. */
  erase(): void {
    for (const id of this.#byId.keys()) this.#byId.set(id, ERASED_ANSWER)
    this.sizeBytes = this.count * answerBytes(ERASED_ANSWER)
  }
}

function groupOf(groups: IdGroups, key: number): string[] {
  let group = groups.get(key)
  if (group === undefined) groups.set(key, (group = []))
  return group
}
