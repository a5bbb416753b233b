/**
 * Stores a state machine's fingerprints: checksums of its state at an offset. They are records in
 * the partition of the snapshot manifests, and are trimmed with the manifests.
 *
 * A record's key is an offset in that partition. The writer has checked or accepted the fingerprints
 * that are stored below that offset, so the new record supersedes them. A running instance also
 * supersedes its own earlier fingerprints, but never a fingerprint that a clean close has written.
 */
import { decodeFingerprint, encodeFingerprint, RUNNING } from '#libraries/state-machine'
import type { Fingerprint, ListedFingerprint } from '#libraries/state-machine'
import { hasCode } from '../errors.ts'
import type { Partition } from '../partition/partition.ts'
import { recordsOf } from '../partition/reader.ts'
import { sync } from '../partition/sync.ts'
import { Writer } from '../partition/writer.ts'
import type { CommitPermission } from './commit-permission.ts'

/** Each costs a pass over the state. */
const CLOSED_MAX = 8
const RUNNING_MAX = 4

type Listed = Required<Pick<ListedFingerprint, 'listed'>> & Fingerprint

export class Fingerprints {
  readonly #partition: Partition
  readonly #permission: CommitPermission
  readonly #writer: Writer
  #checkedEnd = 0
  #keepsEarlier = false
  #wasFound = false

  constructor(manifests: Partition, permission: CommitPermission) {
    this.#permission = permission
    this.#partition = manifests
    this.#writer = new Writer(manifests)
  }

  /**
   * Passes `check` those that are new since the last call and not replaced, the newest last. If it
   * rejects, they stay new. Rejects with LogError.
   *
   * @param isSynced the partition's ends were read a moment ago
   */
  async checkNew<T>(
    check: (fingerprints: Listed[]) => T | Promise<T>,
    isSynced = false,
  ): Promise<T> {
    if (!isSynced) await sync(this.#partition)
    const { start, end } = this.#partition
    let found: Listed[] = []
    try {
      for await (const { key, value, offset } of recordsOf(
        this.#partition,
        Math.max(start, this.#checkedEnd),
        end,
      )) {
        const fingerprint = decodeFingerprint(value)
        if (fingerprint === null) continue
        const listed = { at: offset, checkedEnd: Number(String(key)) }
        found = withNext(found, { ...fingerprint, listed })
      }
    } catch (error) {
      if (hasCode(error, 'OUT_OF_RANGE')) return this.checkNew(check)
      if (!hasCode(error, 'CORRUPT')) throw error
    }
    const result = await check(found)
    this.#checkedEnd = end
    return result
  }

  /** Only for a program that checks none. Rejects with LogError. */
  async exist(): Promise<boolean> {
    return (this.#wasFound ||= await this.checkNew(({ length }) => length > 0))
  }

  /** From now on it replaces no others, because this instance disagrees with one. */
  keepEarlier(): void {
    this.#keepsEarlier = true
  }

  /** Rejects with LogError. */
  write(fingerprint: Fingerprint): Promise<void> {
    return this.add(fingerprint, this.#keepsEarlier ? 0 : this.#checkedEnd)
  }

  /** Like {@link write}, but by default it replaces no others. */
  async add(fingerprint: Fingerprint, checkedEnd = 0): Promise<void> {
    await this.#permission.check()
    await this.#writer.commit([{ key: String(checkedEnd), value: encodeFingerprint(fingerprint) }])
  }
}

function withNext(found: readonly Listed[], next: Listed): Listed[] {
  const isRunning = (it: Listed): boolean => it.fingerprint === RUNNING
  const isReplaced = (it: Listed): boolean => {
    const isChecked = it.listed.at < next.listed.checkedEnd
    return isRunning(next)
      ? isRunning(it) && (isChecked || it.instance === next.instance)
      : isChecked
  }
  const all = [...found.filter((it) => !isReplaced(it)), next]
  const closed = all.filter((it) => !isRunning(it))
  return [...all.filter(isRunning).slice(-RUNNING_MAX), ...closed.slice(-CLOSED_MAX)]
}
