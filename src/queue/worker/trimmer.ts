/**
 * Deletes the records below the groups' offsets with DeleteRecords: finished jobs, and delayed jobs
 * that were moved. A queue's topics have no retention.
 */
import { partitionName } from '../../base/index.ts'
import { deleteRecords, groupOffsets } from '../../client/admin/index.ts'
import type { Committed } from '../../client/admin/index.ts'
import { checkError, KafkaError, isRetriable } from '../../client/index.ts'
import { pause } from '../../io/index.ts'
import { errorCodes } from '../../protocol/index.ts'
import { asQueueError } from '../explain.ts'
import type { WorkerContext } from './retries.ts'

/** Short, so that a short-lived worker trims too. */
const FIRST_PAUSE_MS = 5_000
const PAUSE_MS = 30_000
/** The interval after three polls in a row that have found no change. */
const IDLE_PAUSE_MS = 120_000

export class Trimmer {
  readonly #context: WorkerContext
  readonly #stop = new AbortController()
  /** The groups' offsets at the last poll, by {@link partitionName}. */
  #seen = new Map<string, number>()
  /** The log start offsets that it has set. */
  readonly #starts = new Map<string, number>()

  constructor(context: WorkerContext) {
    this.#context = context
    void this.#run()
  }

  stop(): void {
    this.#stop.abort()
  }

  async #run(): Promise<void> {
    const { store, report } = this.#context
    const { signal } = this.#stop
    let idleCount = 0
    for (let pauseMs = FIRST_PAUSE_MS; !signal.aborted; pauseMs = PAUSE_MS) {
      try {
        const before = this.#seen
        await this.#trim()
        const isIdle = [...this.#seen].every(([name, offset]) => before.get(name) === offset)
        idleCount = isIdle ? idleCount + 1 : 0
        if (idleCount > 2) pauseMs = IDLE_PAUSE_MS
      } catch (error) {
        this.#seen.clear()
        // The share group does not exist before its first member has joined.
        const isEarly =
          error instanceof KafkaError && error.errorCode === errorCodes.GROUP_ID_NOT_FOUND
        if (!signal.aborted && !isRetriable(error) && !isEarly) {
          report(asQueueError(error, `free the disk of queue '${store.layout.name}'`, store.layout))
        }
      }
      await pause(store.client.io.clock, pauseMs, signal)
    }
  }

  /**
   * Deletes only below the lower of the offsets from two consecutive polls. After a log has lost
   * records, the group's offset is ahead of new jobs until the leader notices that and resets it.
   */
  async #trim(): Promise<void> {
    const { client } = this.#context.store
    const offsets = await this.#readOffsets()
    const deletions = offsets
      .map(({ topic, partition, offset }) => {
        const newStart = Math.min(offset, this.#seen.get(partitionName(topic, partition)) ?? 0)
        return { topic, partition, newStart }
      })
      .filter(
        (deletion) =>
          deletion.newStart > 0 && deletion.newStart !== this.#starts.get(partitionName(deletion)),
      )
    this.#seen = new Map(offsets.map((it) => [partitionName(it), it.offset]))
    if (deletions.length === 0 || this.#stop.signal.aborted) return
    for (const { errorCode, topic } of await deleteRecords(client, deletions)) {
      checkError(errorCode, `delete records of topic '${topic}'`)
    }
    for (const deletion of deletions) this.#starts.set(partitionName(deletion), deletion.newStart)
  }

  async #readOffsets(): Promise<Committed[]> {
    const { client, layout } = this.#context.store
    const { name, delayed } = layout
    const run = await groupOffsets(client, { group: name, kind: 'share' })
    const moved = await groupOffsets(client, { group: delayed, kind: 'consumer' })
    return [
      ...run.filter(({ topic }) => topic === name),
      ...moved.filter(({ topic }) => topic === delayed),
    ]
  }
}
