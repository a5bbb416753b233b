/**
 * Writes and reads the records that say why an instance of a state machine has stopped, or why its
 * snapshots fail. They are in the partition of the snapshot manifests, and are trimmed with them.
 */
import { encodeStop, MachineStops } from '#foundation/base'
import type { MachineStop } from '#foundation/base'
import { hasCode } from '../errors.ts'
import type { Partition } from '../partition/partition.ts'
import { recordsOf } from '../partition/reader.ts'
import { sync } from '../partition/sync.ts'
import { Writer } from '../partition/writer.ts'
import type { CommitPermission } from './commit-permission.ts'

/** Its calls reject with LogError. */
export class StoredStops {
  readonly #partition: Partition
  readonly #permission: CommitPermission | undefined
  readonly #stops = new MachineStops()

  /** @param permission of an instance; whoever only reads has none */
  constructor(manifests: Partition, permission?: CommitPermission) {
    this.#permission = permission
    this.#partition = manifests
  }

  /** @param isSynced the partition's ends were read a moment ago */
  async newest(isSynced = false): Promise<MachineStop | null> {
    const [partition, stops] = [this.#partition, this.#stops]
    if (!isSynced) await sync(partition)
    for (const { end } = partition; ;) {
      stops.seek(partition.start, end)
      if (stops.end >= end) return stops.newest
      try {
        for await (const { offset, value } of recordsOf(partition, stops.end, end))
          if (offset >= stops.end) stops.apply(offset, String(value))
      } catch (error) {
        // Whoever lists the snapshots reports the damage.
        if (hasCode(error, 'CORRUPT')) stops.end += 1
        else if (!hasCode(error, 'OUT_OF_RANGE')) throw error
      }
    }
  }

  /** As of the last {@link newest}. */
  get snapshotFailure(): MachineStop | null {
    return this.#stops.snapshotFailure
  }

  async addSnapshotFailure(failure: MachineStop): Promise<void> {
    await this.#write(encodeStop(failure, 'snapshotFailed'))
  }

  async add(stop: MachineStop): Promise<void> {
    await this.newest()
    if (this.#stops.isWorthStoring(stop)) await this.#write(encodeStop(stop))
  }

  /** @param catchUp runs after the stops were read, and rejects unless this instance reaches the log's end */
  async clear(catchUp: () => Promise<void>, isSynced: boolean): Promise<void> {
    if ((await this.newest(isSynced)) === null) return
    const { clearing } = this.#stops
    await catchUp()
    await this.#write(clearing)
  }

  async #write(value: string): Promise<number> {
    await this.#permission?.check()
    return new Writer(this.#partition).commit([value])
  }
}
