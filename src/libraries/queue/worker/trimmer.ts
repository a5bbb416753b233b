/**
 * A queue's topics have no retention, so this deletes their consumed records with DeleteRecords:
 *
 * - In the main topic, the finished jobs below the share group's start offsets.
 * - In the topic of delayed jobs, those below the consumer group's committed offsets. They have
 *   been promoted to the main topic, or written again to wait for the rest of their delay.
 *
 * A replicated log in the option `topic` trims itself, so it is only told the queue's start offset.
 */
import { partitionName } from '#foundation/base'
import { sleepUnlessAborted } from '#foundation/io'
import { errorCodes } from '#kafka/protocol'
import { checkError, KafkaError, isRetriable } from '#client'
import { deleteRecords, groupOffsets } from '#client/admin'
import type { CommittedPartitionOffset } from '#client/admin'
import { asQueueError } from '../wrap-error.ts'
import type { WorkerContext } from './loop-backoff.ts'

/**
 * The delay between the first two polls. It is short, so that a short-lived worker deletes records
 * too.
 */
const FIRST_INTERVAL_MS = 5_000
const INTERVAL_MS = 30_000
/** The interval after three polls in a row that have found no change. */
const IDLE_INTERVAL_MS = 120_000

export class ConsumedRecordDeleter {
  readonly #context: WorkerContext
  readonly #stop = new AbortController()
  /** The groups' offsets at the last poll, by {@link partitionName}. */
  #lastOffsets = new Map<string, number>()
  /** The log start offsets that this trimmer has set, by {@link partitionName}. */
  readonly #logStartOffsets = new Map<string, number>()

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
    let unchangedPollCount = 0
    for (let intervalMs = FIRST_INTERVAL_MS; !signal.aborted; intervalMs = INTERVAL_MS) {
      try {
        const previousOffsets = this.#lastOffsets
        await this.#trim()
        const isUnchanged = [...this.#lastOffsets].every(
          ([name, offset]) => previousOffsets.get(name) === offset,
        )
        unchangedPollCount = isUnchanged ? unchangedPollCount + 1 : 0
        if (unchangedPollCount > 2) intervalMs = IDLE_INTERVAL_MS
      } catch (error) {
        this.#lastOffsets.clear()
        // The share group does not exist before its first member has joined.
        const isGroupMissing =
          error instanceof KafkaError && error.errorCode === errorCodes.GROUP_ID_NOT_FOUND
        if (!signal.aborted && !isRetriable(error) && !isGroupMissing) {
          const action = `delete the consumed records of queue '${store.layout.name}'`
          report(asQueueError(error, action, store.layout))
        }
      }
      await sleepUnlessAborted(store.client.io.clock, intervalMs, signal)
    }
  }

  /**
   * Deletes only below the lower of the offsets from two consecutive polls. After a log has lost
   * records, the group's offset may be higher than the offsets of new jobs, until the leader
   * notices that and resets it.
   */
  async #trim(): Promise<void> {
    const { client, source } = this.#context.store
    const offsets = await this.#readOffsets()
    const consumed = offsets.map(({ topic, partition, offset }) => {
      const newStart = Math.min(offset, this.#lastOffsets.get(partitionName(topic, partition)) ?? 0)
      return { topic, partition, newStart }
    })
    const deletions = consumed.filter(
      (deletion) =>
        deletion.topic !== source?.topic &&
        deletion.newStart > 0 &&
        deletion.newStart !== this.#logStartOffsets.get(partitionName(deletion)),
    )
    this.#lastOffsets = new Map(offsets.map((it) => [partitionName(it), it.offset]))
    if (this.#stop.signal.aborted) return
    const results = deletions.length === 0 ? [] : await deleteRecords(client, deletions)
    for (const { errorCode, topic } of results) {
      checkError(errorCode, `delete records of topic '${topic}'`)
    }
    for (const deletion of deletions)
      this.#logStartOffsets.set(partitionName(deletion), deletion.newStart)
    const inSource = consumed.find((it) => it.topic === source?.topic && it.partition === 0)
    if (inSource !== undefined) await source?.advance(inSource.newStart)
  }

  async #readOffsets(): Promise<CommittedPartitionOffset[]> {
    const { client, layout, source } = this.#context.store
    const { name, delayed } = layout
    const shareOffsets = await groupOffsets(client, { group: name, kind: 'share' })
    const delayedOffsets = await groupOffsets(client, { group: delayed, kind: 'consumer' })
    return [
      ...shareOffsets.filter(({ topic }) => topic === name || topic === source?.topic),
      ...delayedOffsets.filter(({ topic }) => topic === delayed),
    ]
  }
}
