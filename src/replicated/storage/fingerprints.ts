/** A state machine's fingerprints. They lie among the manifests, and are trimmed with them. */
import { decodeFingerprint, encodeFingerprint } from '../../log/embedded/machine/index.ts'
import type { Fingerprint } from '../../log/embedded/machine/index.ts'
import { hasCode } from '../errors.ts'
import type { Partition } from '../partition/partition.ts'
import { recordsOf } from '../partition/reader.ts'
import { sync } from '../partition/sync.ts'
import { Writer } from '../partition/writer.ts'

export class Fingerprints {
  readonly #partition: Partition
  readonly #writer: Writer

  constructor(manifests: Partition) {
    this.#partition = manifests
    this.#writer = new Writer(manifests)
  }

  /** The last one that can be read, or null. Rejects with LogError. */
  async read(): Promise<Fingerprint | null> {
    await sync(this.#partition)
    const { start, end } = this.#partition
    let last: Fingerprint | null = null
    try {
      for await (const { value } of recordsOf(this.#partition, start, end)) {
        last = decodeFingerprint(value) ?? last
      }
    } catch (error) {
      if (hasCode(error, 'OUT_OF_RANGE')) return this.read()
      if (!hasCode(error, 'CORRUPT')) throw error
    }
    return last
  }

  /** Rejects with LogError. */
  async write(fingerprint: Fingerprint): Promise<void> {
    await this.#writer.commit([encodeFingerprint(fingerprint)])
  }
}
