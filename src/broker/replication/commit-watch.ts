/**
 * Finds the partitions whose high watermark is stuck, so that the operator can be told. The check
 * runs at each tick of the failure detector, and looks only at leaders with uncommitted records.
 */
import { someOf, stalledCommitsText } from '#foundation/base'
import type { StalledCommits } from '#foundation/base'
import type { Clock, Telemetry } from '#foundation/io'
import type { FailureDetector } from '#broker/liveness'
import type { Leader } from './leader/leader.ts'

/** Longer than a failover. */
const STALLED_MS = 5_000

interface Wait {
  readonly highWatermark: number
  readonly sinceMs: number
  isStalled: boolean
}

interface CommitWatchDeps {
  readonly clock: Clock
  readonly telemetry: Telemetry
  readonly detector: FailureDetector
}

export class CommitWatch {
  readonly #deps: CommitWatchDeps
  readonly #waits = new Map<Leader, Wait>()

  constructor(deps: CommitWatchDeps) {
    this.#deps = deps
  }

  /** Call it whenever the leader has uncommitted records. */
  add(leader: Leader): void {
    if (this.#waits.has(leader)) return
    if (this.#waits.size === 0) this.#deps.detector.watch(() => this.#check())
    this.#beginWait(leader)
  }

  /** The longest first. */
  stalled(): StalledCommits[] {
    return [...this.#waits]
      .filter(([leader, wait]) => wait.isStalled && isWaiting(leader))
      .map(([leader, wait]) => this.#describe(leader, wait))
      .sort((a, b) => b.stalledMs - a.stalledMs)
  }

  #beginWait(leader: Leader): void {
    const { highWatermark } = leader.replica
    const sinceMs = this.#deps.clock.monotonicMs()
    this.#waits.set(leader, { highWatermark, sinceMs, isStalled: false })
  }

  #check(): boolean {
    const { detector, telemetry } = this.#deps
    const found: string[] = []
    for (const [leader, wait] of this.#waits) {
      if (!isWaiting(leader)) this.#waits.delete(leader)
      else if (leader.replica.highWatermark !== wait.highWatermark) this.#beginWait(leader)
      else if (!wait.isStalled && detector.elapsedExcludingPausesMs(wait.sinceMs) >= STALLED_MS) {
        wait.isStalled = true
        found.push(stalledCommitsText(this.#describe(leader, wait)))
      }
    }
    if (found.length > 0) {
      const message = `Commits stand still: ${someOf(found)}`
      telemetry.log('warn', 'partition.stalled', message, { partitions: found.length })
    }
    return this.#waits.size > 0
  }

  #describe(leader: Leader, { highWatermark, sinceMs }: Wait): StalledCommits {
    const behind = leader.isrOffsets().filter(({ ackedEnd }) => ackedEnd <= highWatermark)
    return {
      topic: leader.replica.topic,
      partition: leader.replica.index,
      stalledMs: Math.round(this.#deps.clock.monotonicMs() - sinceMs),
      waitsFor: behind.map(({ nodeId }) => nodeId),
    }
  }
}

function isWaiting({ hasResigned, replica }: Leader): boolean {
  return !hasResigned && replica.isUsable && replica.highWatermark < replica.log.logEnd
}
