/**
 * A named reader for a program that gets a log's records by other means, and has no state machine:
 * a job queue. Its offsets are those of the topic, without the log's `base`.
 */
import type { Uuid } from '#foundation/base'
import { CoalescingTask } from '#storage/log'
import type { ClusterClient } from '#client'
import { keepHeader, upgradeOf, versionOf } from '#libraries/state-machine'
import type { LogRecord, ReaderPosition } from '#libraries/state-machine'
import type { LogSettings } from './api.ts'
import { hasCode } from './errors.ts'
import { Reader } from './partition/reader.ts'
import { LogVersions } from './read-only/log-versions.ts'
import { openStorage } from './storage/open.ts'
import type { LogStorage } from './storage/open.ts'

/**
 * How many records before the first delivered one are searched for upgrades. A state machine stores
 * a snapshot right after an upgrade, but a plain log may be long, and have no snapshot.
 */
const LOOKBACK_MAX = 100_000

/** It owns its client. Its calls reject with LogError. */
export class TopicReader {
  readonly topicId: Uuid
  readonly openedAtMs: number
  readonly #storage: LogStorage
  readonly #scanTask = new CoalescingTask(() => this.#scan())
  /** The stored position at the opening. */
  readonly #first: ReaderPosition
  #storedOffset: number
  /** Its end is -1 until a snapshot is loaded. */
  readonly #versions: LogVersions
  #wantedEnd = 0

  private constructor(storage: LogStorage, position: ReaderPosition) {
    this.topicId = storage.records.topicId
    this.openedAtMs = storage.records.client.nowMs()
    this.#storage = storage
    this.#versions = new LogVersions(storage.records.topic.name)
    this.#versions.end = -1
    this.#first = position
    this.#storedOffset = position.offset
  }

  /** A new reader begins at the log's start. Rejects with UNSUITABLE if the topic is no log. */
  static async open(
    client: ClusterClient,
    topic: string,
    name: string,
    settings: LogSettings,
  ): Promise<TopicReader> {
    const storage = await openStorage(client, topic, { ...settings, mustExist: true })
    try {
      return new TopicReader(
        storage,
        await storage.retention.register(name, (stored, { start }) => stored ?? start),
      )
    } catch (error) {
      void client.end()
      throw error
    }
  }

  static async remove(client: ClusterClient, topic: string, name: string): Promise<void> {
    const { retention } = await openStorage(client, topic, { mustExist: true })
    await retention.remove(name).finally(() => void client.end())
  }

  /** False for an upgrade, for a write that came too late for its version, and below the position. */
  async isUnreadChange(delivered: LogRecord): Promise<boolean> {
    const record = { ...delivered, offset: this.#storage.records.base + delivered.offset }
    if (record.offset < this.#first.offset) return false
    this.#wantedEnd = Math.max(this.#wantedEnd, record.offset)
    if (this.#versions.end < record.offset) await this.#scanTask.request()
    this.#note(record)
    return (
      upgradeOf(record) === null && versionOf(record) >= this.#versions.versionAt(record.offset)
    )
  }

  /** Resolves with false if the reader was removed or moved back. */
  async advance(topicOffset: number): Promise<boolean> {
    const { records, retention } = this.#storage
    const offset = records.base + topicOffset
    if (offset <= this.#storedOffset || offset > (await retention.storage.bounds()).end) return true
    const isStored = await retention.advance({ ...this.#first, offset })
    this.#storedOffset = offset
    return isStored
  }

  async close(): Promise<void> {
    void this.#storage.records.client.end()
  }

  /** Reads the records that went to other workers, because one may be an upgrade. */
  async #scan(): Promise<void> {
    const { records: partition } = this.#storage
    while (this.#versions.end < this.#wantedEnd) {
      if (this.#versions.end < partition.start) {
        await this.#loadSnapshot()
        continue
      }
      const offset = this.#versions.end
      try {
        for (const { records } of await new Reader(partition, { offset, lastEpoch: -1 }).read()) {
          for (const record of records) this.#note(record)
        }
      } catch (error) {
        // No machine gets past damage, but the jobs behind it must still run.
        if (hasCode(error, 'CORRUPT')) this.#versions.end += 1
        else if (!hasCode(error, 'OUT_OF_RANGE')) throw error
      }
    }
  }

  async #loadSnapshot(): Promise<void> {
    const { records, snapshots } = this.#storage
    const snapshot = await snapshots.load(keepHeader).catch((error: unknown) => {
      // A plain log may be truncated without a snapshot.
      if (hasCode(error, 'CORRUPT')) return null
      throw error
    })
    if (snapshot !== null) this.#versions.load(snapshot)
    this.#versions.end = Math.max(snapshot?.offset ?? records.start, this.#wantedEnd - LOOKBACK_MAX)
  }

  #note(record: LogRecord): void {
    if (record.offset === this.#versions.end) this.#versions.applyRecord(record)
  }
}
