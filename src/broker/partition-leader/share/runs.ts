/**
 * The records of a share-partition from its start offset on, as runs: ranges of consecutive offsets
 * that are in the same state.
 */
import { assert } from '#foundation/base'

/** Kafka's numbers, which the share coordinator stores (RecordState in Apache Kafka). */
export const AVAILABLE = 0
export const ACQUIRED = 1
export const ACKNOWLEDGED = 2
/** Dead, and on its way to the dead-letter topic. */
export const ARCHIVING = 3
export const ARCHIVED = 4

export interface OffsetRange {
  readonly first: number
  readonly end: number
}

export interface Run {
  first: number
  end: number
  state: number
  deliveryCount: number
  /** Who holds the lock; null unless the run is acquired. */
  memberId: string | null
  /** Whose lock has ended without an acknowledgement; null unless the run is available. */
  formerMemberId: string | null
  /** Monotonic; Infinity unless the run is acquired. */
  lockEndMs: number
  /** How many records the last delivery brought together. Isolating a bad record halves it. */
  company: number
  /** Why a run is archiving: it was rejected, or else it is out of deliveries. */
  isRejected: boolean
  /** The window's version at the last change that must be stored; 0 if there was none. */
  version: number
}

export function isDone({ state }: Run): boolean {
  return state === ACKNOWLEDGED || state === ARCHIVED
}

export function lengthOf({ first, end }: OffsetRange): number {
  return end - first
}

/** Covers `[start, end)` without holes. Callers change runs in place, and then call {@link normalize}. */
export class Runs {
  readonly all: Run[] = []
  #start: number

  constructor(start: number) {
    this.#start = start
  }

  get start(): number {
    return this.#start
  }

  get end(): number {
    return this.all.at(-1)?.end ?? this.#start
  }

  /**
   * What counts against the limit of record locks: each unfinished record, and each stretch of
   * finished ones as one. That is at least the number of runs, so the limit bounds memory and the
   * stored state, however many records are finished behind a slow one.
   */
  get load(): number {
    return this.all.reduce((sum, run) => sum + (isDone(run) ? 1 : lengthOf(run)), 0)
  }

  /**
   * Returns runs that cover exactly `[first, end)`, as far as that lies above the start. Offsets
   * beyond the end are added as never delivered.
   */
  within(first: number, end: number): Run[] {
    if (end <= Math.max(first, this.#start)) return []
    if (end > this.end) this.all.push(undelivered(this.end, end))
    const index = this.#cut(first)
    return this.all.slice(index, this.#cut(end))
  }

  /**
   * Joins equal neighbours, moves the start past what is done, and drops an undelivered tail.
   *
   * Finished neighbours are joined even if they differ. They take the highest state and delivery
   * count among them, which replaces each of the stored ones at the share coordinator.
   */
  normalize(): void {
    const { all } = this
    let count = 0
    for (const run of all) {
      const last = count === 0 ? undefined : all[count - 1]
      if (last === undefined && isDone(run)) this.#start = run.end
      else if (last === undefined || !areAlike(last, run)) all[count++] = run
      else {
        last.end = run.end
        last.state = Math.max(last.state, run.state)
        last.deliveryCount = Math.max(last.deliveryCount, run.deliveryCount)
        last.version = Math.max(last.version, run.version)
      }
    }
    all.length = count
    const tail = all.at(-1)
    if (tail?.state === AVAILABLE && tail.deliveryCount === 0) all.pop()
  }

  checkInvariants(): void {
    let offset = this.#start
    let followsDone = true
    for (const run of this.all) {
      assert(run.first === offset && run.end > offset, 'The runs leave no hole and do not overlap')
      assert(!followsDone || !isDone(run), 'Each finished run follows an unfinished one')
      const mayComeLate = run.formerMemberId !== null
      assert(!mayComeLate || run.state === AVAILABLE, 'Only available records have a former owner')
      const isLocked = run.state === ACQUIRED
      assert(isLocked === (run.memberId !== null), 'Exactly the acquired records have an owner')
      assert(isLocked === run.lockEndMs < Infinity, 'Exactly the acquired records have a lock')
      assert(!isLocked || run.deliveryCount > 0, 'An acquisition counts as a delivery')
      offset = run.end
      followsDone = isDone(run)
    }
  }

  /** Makes a run begin at `offset`. Returns the index of the first run from there on. */
  #cut(offset: number): number {
    const { all } = this
    let [low, high] = [0, all.length]
    while (low < high) {
      const middle = (low + high) >>> 1
      if ((all[middle] as Run).end <= offset) low = middle + 1
      else high = middle
    }
    const run = all[low]
    if (run === undefined || run.first >= offset) return low
    all.splice(low + 1, 0, { ...run, first: offset })
    run.end = offset
    return low + 1
  }
}

function undelivered(first: number, end: number): Run {
  return {
    first,
    end,
    state: AVAILABLE,
    deliveryCount: 0,
    memberId: null,
    formerMemberId: null,
    lockEndMs: Infinity,
    company: 0,
    isRejected: false,
    version: 0,
  }
}

function areAlike(a: Run, b: Run): boolean {
  if (isDone(a) && isDone(b)) return true
  return (
    a.state === b.state &&
    a.deliveryCount === b.deliveryCount &&
    a.memberId === b.memberId &&
    a.formerMemberId === b.formerMemberId &&
    a.lockEndMs === b.lockEndMs &&
    a.company === b.company &&
    a.isRejected === b.isRejected
  )
}
