/**
 * Chooses which of several instances uploads a snapshot, by the order of their offers. The offers
 * are records in the manifests' partition.
 */
import { hasCode } from '../errors.ts'
import type { Partition } from '../partition/partition.ts'
import { recordsOf } from '../partition/reader.ts'
import { sync } from '../partition/sync.ts'
import { Writer } from '../partition/writer.ts'
import type { CommitPermission } from './commit-permission.ts'

export class Uploaders {
  readonly #manifests: Partition
  readonly #permission: CommitPermission
  readonly #writer: Writer

  constructor(manifests: Partition, permission: CommitPermission) {
    this.#permission = permission
    this.#manifests = manifests
    this.#writer = new Writer(manifests)
  }

  /** Resolves with the number of earlier offers for the snapshot at this offset. Rejects with LogError. */
  async offer(offset: number): Promise<number> {
    await this.#permission.check()
    const text = JSON.stringify({ uploads: offset })
    const end = await this.#writer.commit([text])
    await sync(this.#manifests)
    let count = 0
    try {
      for await (const { value } of recordsOf(this.#manifests, this.#manifests.start, end))
        if (String(value) === text) count += 1
    } catch (error) {
      // A count that is too low only costs a second upload.
      if (!hasCode(error, 'OUT_OF_RANGE') && !hasCode(error, 'CORRUPT')) throw error
    }
    return count
  }
}
