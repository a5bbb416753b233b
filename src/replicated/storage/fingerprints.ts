/**
 * A state machine's fingerprints. They lie among the manifests, and are trimmed with them. The key of
 * each is the offset below which its writer has checked or accepted the others, which it replaces.
 */
import { decodeFingerprint, encodeFingerprint } from '../../log/embedded/machine/index.ts'
import type { Fingerprint } from '../../log/embedded/machine/index.ts'
import { hasCode } from '../errors.ts'
import type { Partition } from '../partition/partition.ts'
import { recordsOf } from '../partition/reader.ts'
import { sync } from '../partition/sync.ts'
import { Writer } from '../partition/writer.ts'

/** Each costs a pass over the state. */
const CHECKED_MAX = 8

export class Fingerprints {
  readonly #partition: Partition
  readonly #writer: Writer
  #checkedEnd = 0

  constructor(manifests: Partition) {
    this.#partition = manifests
    this.#writer = new Writer(manifests)
  }

  /**
   * Passes `check` those that are new since the last call and not replaced, the newest last. If it
   * rejects, they stay new. Rejects with LogError.
   */
  async checkNew<T>(check: (fingerprints: Fingerprint[]) => T | Promise<T>): Promise<T> {
    await sync(this.#partition)
    const { start, end } = this.#partition
    let found: Array<{ offset: number; fingerprint: Fingerprint }> = []
    try {
      for await (const { key, value, offset } of recordsOf(
        this.#partition,
        Math.max(start, this.#checkedEnd),
        end,
      )) {
        const fingerprint = decodeFingerprint(value)
        if (fingerprint === null) continue
        const kept = found.filter((it) => it.offset >= Number(String(key)))
        found = [...kept, { offset, fingerprint }].slice(-CHECKED_MAX)
      }
    } catch (error) {
      if (hasCode(error, 'OUT_OF_RANGE')) return this.checkNew(check)
      if (!hasCode(error, 'CORRUPT')) throw error
    }
    const result = await check(found.map(({ fingerprint }) => fingerprint))
    this.#checkedEnd = end
    return result
  }

  /** Rejects with LogError. */
  async write(fingerprint: Fingerprint): Promise<void> {
    await this.#writer.commit([
      { key: String(this.#checkedEnd), value: encodeFingerprint(fingerprint) },
    ])
  }
}
