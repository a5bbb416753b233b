/**
 * Stores a replicated log's named readers and retention settings in the topic `NAME.meta`, and
 * trims the log when `Retention` asks for it.
 *
 * The settings, and the creation, reset or removal of a reader, are appended to partition 0, which
 * is never trimmed. A reader's frequent progress updates go to partition 2, and are trimmed with
 * the snapshot manifests there. If progress is lost, a reader repeats changes, but is never
 * forgotten.
 */
import { sendListOffsets } from '#kafka/rpc'
import { checkError } from '#client'
import { DISPUTE, RetentionTable } from '#libraries/state-machine'
import type { Entry, RetentionStorage } from '#libraries/state-machine'
import { hasCode } from '../errors.ts'
import type { Partition } from '../partition/partition.ts'
import { recordsOf } from '../partition/reader.ts'
import { sync } from '../partition/sync.ts'
import { Writer } from '../partition/writer.ts'
import { decodeEntry } from './format.ts'

type Partitions = Readonly<Record<'records' | 'header' | 'manifests', Partition>>

export class ClusterRetention implements RetentionStorage {
  readonly label: string
  readonly io: RetentionStorage['io']
  readonly report: RetentionStorage['report']
  readonly table = new RetentionTable()
  /** `openHistory` sets these three, because the snapshots are opened later. */
  olderSnapshot = async (): Promise<number> => 0
  freeSnapshots = async (): Promise<void> => {}
  snapshots: RetentionStorage['snapshots'] = { offsets: async () => [], read: async () => null }
  /** One for each running {@link withRoom}. */
  readonly onDiskFull = new Set<() => void>()
  readonly #partitions: Partitions
  readonly #headerWriter: Writer
  readonly #progressWriter: Writer
  #headerReadEnd = 1
  #progressReadEnd = 0

  /** Call {@link readHeader} next. */
  constructor(partitions: Partitions, report: RetentionStorage['report']) {
    this.label = `'${partitions.records.topic.name}'`
    this.io = partitions.records.client.io
    this.report = report
    this.#partitions = partitions
    this.#headerWriter = new Writer(partitions.header)
    this.#progressWriter = new Writer(partitions.manifests)
  }

  /** Reads the header's partition up to its known end. */
  async readHeader(): Promise<void> {
    const { header } = this.#partitions
    for await (const record of recordsOf(header, this.#headerReadEnd, header.end)) {
      const entry = decodeEntry(record)
      if (entry !== null) this.table.apply(entry)
      this.#headerReadEnd = record.offset + 1
    }
  }

  async refresh(): Promise<void> {
    const { manifests } = this.#partitions
    if (this.table.readers.size === 0) await this.#refreshHeader()
    while (this.table.readers.size > 0) {
      // The order matters. Progress below this start was repeated below this end, and the header
      // then has every reader that has made progress there.
      this.#progressReadEnd = Math.max(this.#progressReadEnd, manifests.start)
      await sync(manifests)
      const { end } = manifests
      await this.#refreshHeader()
      if (await this.#readProgress(end)) return
    }
  }

  async append(entries: readonly Entry[]): Promise<void> {
    const isProgress = entries.every(({ type }) => type === 'progress')
    const writer = isProgress ? this.#progressWriter : this.#headerWriter
    const arePositions = entries.every((entry) => 'offset' in entry && entry.name !== DISPUTE)
    const values = entries.map((entry) => JSON.stringify(entry))
    await writer.commit(values, { arePositions })
    if (!isProgress) await this.#refreshHeader()
  }

  async bounds(): Promise<{ start: number; end: number }> {
    const { records } = this.#partitions
    await sync(records)
    return { start: records.start, end: records.end }
  }

  async offsetAt(timestamp: number): Promise<number> {
    const { records } = this.#partitions
    const { end } = await this.bounds()
    const offset = await records.retry('search by time in', () =>
      records.atLeader(async (node, { leaderEpoch }) => {
        const partitions = [{ topic: records.topic.name, partition: records.index, leaderEpoch }]
        const [answer] = await sendListOffsets(node, { partitions, timestamp })
        checkError(answer?.errorCode ?? -1, 'ask its leader')
        return answer?.offset ?? -1
      }),
    )
    return offset < 0 ? end : Math.min(end, records.base + offset)
  }

  trim(offset: number): Promise<void> {
    return this.#partitions.records.trim(offset)
  }

  isDiskNearlyFull(): boolean {
    return false
  }

  /** A write that a full disk refuses is retried until its timeout, so room is made meanwhile. */
  async withRoom(work: () => Promise<void>, makeRoom: () => Promise<void>): Promise<void> {
    /** Resolves with its error, if any. */
    let making: Promise<unknown> | undefined
    const onFull = (): void => void (making ??= makeRoom().catch((error: unknown) => error))
    this.onDiskFull.add(onFull)
    try {
      await work().finally(() => this.onDiskFull.delete(onFull))
    } catch (error) {
      throw (await making) ?? error
    }
    await making
  }

  async #refreshHeader(): Promise<void> {
    await sync(this.#partitions.header)
    await this.readHeader()
  }

  /** False if the partition was trimmed meanwhile. */
  async #readProgress(end: number): Promise<boolean> {
    const { manifests } = this.#partitions
    while (this.#progressReadEnd < end) {
      try {
        for await (const record of recordsOf(manifests, this.#progressReadEnd, end)) {
          const entry = decodeEntry(record)
          if (entry?.type === 'progress') this.table.apply(entry)
          this.#progressReadEnd = record.offset + 1
        }
      } catch (error) {
        if (hasCode(error, 'OUT_OF_RANGE')) return false
        if (!hasCode(error, 'CORRUPT')) throw error
        // Whoever lists the snapshots reports the damage.
        this.#progressReadEnd += 1
      }
    }
    return true
  }
}
