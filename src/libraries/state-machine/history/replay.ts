/**
 * Recomputes what `apply` returned for past changes, for a reader that asks for results. The
 * changes are applied again to a separate state that belongs to the reader.
 */
import { assert, present } from '#foundation/base'
import { nextTurn, TimeSlice } from '#foundation/io'
import type { Clock } from '#foundation/io'
import { LogError } from '#storage/log'
import { AppliedState } from '../applied-state.ts'
import { copyResult, Uncopied } from '../encoding/copy-result.ts'
import { keepAll } from '../encoding/snapshot-data.ts'
import { receivedWhole } from '../encoding/snapshot-decoder.ts'
import { splitSnapshot } from '../format.ts'
import type { LogRecord } from '../log/records.ts'
import { nodeUtil } from '../node-util.ts'
import { noResultsError, resultsStartOf, stepToSkip } from './snapshot-source.ts'
import type { SnapshotSource } from './snapshot-source.ts'

export interface ReplaySource {
  /** The log's path or quoted name, for messages. */
  readonly label: string
  readonly log: { readonly start: number }
  readonly snapshots: SnapshotSource
  readonly clock: Clock
}

/** Its calls throw LogError. After any but UNAVAILABLE, its state is in doubt. */
export class Replay {
  readonly #source: ReplaySource
  readonly #machine: Pick<AppliedState, 'definition' | 'lastSnapshot'>
  readonly #recordsAt: (offset: number) => Promise<LogRecord[]>
  #applied: AppliedState | null = null
  /** The offsets of the snapshots with which the state has yet to be compared. */
  #ahead = new Set<number>()

  /** @param recordsAt gives at least one record, and leaves out none */
  constructor(
    source: ReplaySource,
    machine: AppliedState,
    recordsAt: (offset: number) => Promise<LogRecord[]>,
  ) {
    this.#source = source
    this.#machine = machine
    this.#recordsAt = recordsAt
  }

  /** The offset of the next record; -1 before {@link seek}. */
  get end(): number {
    return this.#applied?.end ?? -1
  }

  /** True if a snapshot was stored at {@link end}. Then call {@link compare} next. */
  get isAtSnapshot(): boolean {
    return this.#ahead.has(this.end)
  }

  /** Brings the state to `offset`, unless the signal fires. */
  async seek(offset: number, signal: AbortSignal): Promise<void> {
    const { log, clock } = this.#source
    while (this.end !== offset && !signal.aborted) {
      if (this.end < log.start || this.end > offset) await this.#load(offset)
      else {
        const records = await this.#recordsAt(this.end).catch((error: unknown) => {
          if (error instanceof LogError && this.end < log.start) return []
          throw error
        })
        for (const record of records.slice(0, offset - this.end)) this.#applied?.applyRecord(record)
        await nextTurn(clock)
      }
    }
    if (this.isAtSnapshot && !signal.aborted) await this.compare()
  }

  /** Applies the record at {@link end}, and returns its result, copied as far as that is possible. */
  apply(record: LogRecord): unknown {
    const { offset } = this.#machine.lastSnapshot
    if (offset > record.offset) this.#ahead.add(offset)
    const applied = present(this.#applied, 'a replay seeks first')
    const copy = copyResult(applied.applyRecord(record))
    return copy instanceof Uncopied ? copy.result : copy
  }

  /** Rejects with DIVERGED if the snapshot at {@link end} has another state. */
  async compare(): Promise<void> {
    const { end } = this
    const { snapshots, label } = this.#source
    const stored = await snapshots.read(end, end, keepAll)
    if (stored !== null && !(await this.#hasState(splitSnapshot(stored.data).state))) {
      const message = `Cannot read the results of ${label}: the replay differs from the snapshot at offset ${end}, so the results before it may not be those that the callers got. Pass the rules, previous and skip under which they were committed. If apply is not deterministic, or the state was changed outside it, only that snapshot is right. ${stepToSkip(end)}`
      throw new LogError('DIVERGED', message)
    }
    this.#ahead.delete(end)
  }

  async #load(offset: number): Promise<void> {
    const { snapshots, log, label } = this.#source
    this.#applied = null
    this.#ahead = new Set((await snapshots.offsets()).filter((it) => it > offset))
    const snapshot = await snapshots.read(0, offset, keepAll)
    if (snapshot === null && log.start > 0)
      throw noResultsError(label, offset, await resultsStartOf(snapshots, log.start))
    const applied = new AppliedState(this.#machine.definition)
    if (snapshot !== null) applied.load({ ...snapshot, data: receivedWhole(snapshot.data) })
    assert(applied.end <= offset, 'A replay begins no later than its reader')
    this.#applied = applied
  }

  /** Equal states may have different bytes, as when their keys are in another order. */
  async #hasState(stored: Buffer): Promise<boolean> {
    const { rules, state } = present(this.#applied, 'a replay seeks first')
    const slice = new TimeSlice(this.#source.clock, 'background')
    const steps = rules.encodeInSteps(state, false)
    let step = steps.next()
    for (; step.done !== true; step = steps.next()) if (slice.isSpent()) await slice.yield()
    const own = Buffer.concat(step.value.parts)
    return (
      own.equals(stored) ||
      nodeUtil().isDeepStrictEqual(rules.decodeState(own), rules.decodeState(stored))
    )
  }
}
