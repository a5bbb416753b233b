import { Violation } from '../violation.ts'

/**
 * Made-up offsets begin here, beyond the end of every log, where a coordinator must keep them as they
 * are. An offset within a log would go back when that log loses its end.
 */
export const MADE_UP_OFFSET = 1_000_000_000

/** The model of a group's committed offset for one partition. -1 means none. */
export class CommittedOffset {
  readonly name: string
  /**
   * The offsets that may be stored now: the last acknowledged one, and those without a response.
   */
  #possible = new Set([-1])
  /** Every offset that a client has tried to commit. */
  readonly #tried = new Set([-1])
  /** Commits without a response. They may still overwrite later commits. */
  readonly #unanswered = new Set<number>()
  isBusy = false
  /** A power cut may have brought back an older offset. */
  mayBeOlder = false

  constructor(name: string) {
    this.name = name
  }

  get wasTried(): boolean {
    return this.#tried.size > 1
  }

  trying(offset: number): void {
    this.#possible.add(offset)
    this.#tried.add(offset)
  }

  notTried(offset: number): void {
    this.#possible.delete(offset)
  }

  acked(offset: number): void {
    this.#possible = new Set([offset, ...this.#unanswered])
  }

  unanswered(offset: number): void {
    this.#unanswered.add(offset)
  }

  seen(offset: number, isExpiryPossible: boolean): void {
    const isAllowed =
      this.#possible.has(offset) ||
      (this.mayBeOlder && this.#tried.has(offset)) ||
      (isExpiryPossible && offset === -1)
    if (isAllowed) return
    throw new Violation(
      'group offset',
      `${this.name}: found ${offset}, committed was one of ${[...this.#possible].join(', ')}`,
    )
  }

  /** Like {@link seen}, but accepts any offset that was ever tried. */
  seenAnyTime(offset: number): void {
    if (this.#tried.has(offset)) return
    throw new Violation('group offset', `${this.name}: found ${offset}, which nobody committed`)
  }

  /**
   * The stored offset is known. Unless the node has just started, it may still store a later commit
   * whose connection was cut, because a commit can wait for its partition's log.
   */
  settled(offset: number, hasJustStarted: boolean): void {
    for (const tried of this.#unanswered)
      if (hasJustStarted || tried <= offset) this.#unanswered.delete(tried)
    this.#possible = new Set([offset, ...this.#unanswered])
    this.mayBeOlder = false
  }
}

export const GROUPS = ['readers', 'writers']
