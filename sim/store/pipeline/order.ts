/**
 * Checks that the store's history has the input's records, and the timers that they set, in the order of
 * their times. It demands only what the store could know: a record counts as there from the moment at which
 * the writer has seen it below the last stable offset.
 */
import type { InboxRecord } from '#libraries/store'
import { check } from '../checks.ts'
import type { Message, Run } from './model.ts'
import type { PipelineScene } from './scene.ts'
import { textOf } from './topics.ts'

/** The store finds a partition that is added later only after some seconds. */
const FIRST_PARTITIONS = 2
/** An instance counts on from a broker's time with its own clock, which drifts. */
const DRIFT_MS = 250

interface StableEnds {
  readonly ends: readonly number[]
  /** Each record with a later timestamp was written afterwards. */
  readonly writerMs: number
  /** Each timer with a later time was due afterwards. */
  readonly latestMs: number
}

export class OrderAudit {
  readonly #scene: PipelineScene
  #sightings: StableEnds[] = []
  /** The runs before it have applied records of an input that is gone. */
  #firstDepth = 0

  constructor(scene: PipelineScene) {
    this.#scene = scene
  }

  noteStableEnds(ends: readonly number[], writerMs: number): void {
    const latestMs = Math.max(writerMs, this.#scene.latestMs() + DRIFT_MS)
    this.#sightings.push({ ends, writerMs, latestMs })
  }

  forget(): void {
    this.#sightings = []
    this.#firstDepth = this.#scene.model.depth
  }

  check(): void {
    const history = this.#scene.model.history.slice(this.#firstDepth)
    this.#checkNoRecordIsOvertaken(history)
    this.#checkNoTimerIsOvertaken(history)
  }

  #checkNoRecordIsOvertaken(history: readonly Run[]): void {
    const applied = new Set<string>()
    let newest: InboxRecord | undefined
    let latestDueMs = -Infinity
    for (const { record, finishes } of history) {
      if (finishes?.isInOrder) latestDueMs = Math.max(latestDueMs, finishes.atMs ?? 0)
      // After a seek back a record comes again.
      if (record === undefined || applied.has(textOf(record))) continue
      const { partition, offset, timestampMs } = record
      const text = textOf(record)
      applied.add(text)
      const seen = this.#sightings.find(({ ends }) => offset < (ends[partition] ?? 0))
      if (seen !== undefined && partition < FIRST_PARTITIONS) {
        const isOvertaken = newest !== undefined && newest.timestampMs > seen.writerMs
        check(!isOvertaken, 'time order', `${text} comes after ${newest && textOf(newest)}`)
        check(
          latestDueMs <= seen.latestMs,
          'time order',
          `${text} follows a timer of ${latestDueMs}`,
        )
      }
      if (timestampMs > (newest?.timestampMs ?? -Infinity)) newest = record
    }
  }

  /** Only the `done` of an outbox without a handler shows the place of its timer. */
  #checkNoTimerIsOvertaken(history: readonly Run[]): void {
    const { ids } = this.#scene.model
    const waiting = new Set<Message>()
    for (const { record, earliestMs = 0, finishes, sent, cancelled } of history) {
      const dueByMs = Math.min(record?.timestampMs ?? -Infinity, earliestMs - DRIFT_MS)
      const timer = waiting.values().find((it) => (it.atMs ?? 0) <= dueByMs && !ids.mayVanish(it))
      check(!timer, 'time order', `${record && textOf(record)} has overtaken ${timer?.name}`)
      for (const it of sent) if (it.isInOrder && it.outbox === 'alarms') waiting.add(it)
      for (const it of [...cancelled, ...(finishes ? [finishes] : [])]) waiting.delete(it)
    }
  }
}
