/**
 * Tracks a state machine log's upgrades, to tell which records are changes and of which version,
 * and decodes those changes. It needs neither the program's `apply` nor the state.
 */
import { assert } from '#foundation/base'
import { LogError } from '#storage/log'
import { splitSnapshot, upgradeOf, versionAt, versionOf } from '#libraries/state-machine'
import type { LogRecord, StateAt, Upgrade } from '#libraries/state-machine'
import type { ReadOnlyHistoryOptions } from './api.ts'

export type DecodeOptions = Pick<ReadOnlyHistoryOptions<unknown>, 'changeFormat' | 'skip'>

/** It is fed as an `AppliedState` is. Its methods throw LogError. */
export class LogVersions {
  /** The upgrades below this offset are known. */
  end = 0
  lastEpoch = -1
  upgrades: readonly Upgrade[] = []
  readonly #name: string
  readonly #format: DecodeOptions['changeFormat']
  readonly #skip: ReadonlySet<number>

  constructor(name: string, { changeFormat, skip }: DecodeOptions = {}) {
    this.#name = name
    this.#format = changeFormat
    this.#skip = new Set(skip)
  }

  get version(): number {
    return this.versionAt(this.end)
  }

  versionAt(offset: number): number {
    return versionAt(this.upgrades, offset)
  }

  /** It needs only what `keepHeader` keeps. */
  load({ offset, data }: StateAt): void {
    this.upgrades = splitSnapshot(data).upgrades
    this.end = offset
  }

  applyRecord(record: LogRecord): void {
    const { offset } = record
    assert(offset === this.end, 'No record is passed over, because it may be an upgrade')
    const upgrade = upgradeOf(record)
    if (upgrade?.at === offset && upgrade.version > this.version)
      this.upgrades = [...this.upgrades, { version: upgrade.version, offset }]
    this.end += 1
  }

  /** Decodes a record below {@link end}. Null if no `apply` has got it. */
  changeOf(record: LogRecord): { readonly version: number; readonly change: unknown } | null {
    const { offset, value } = record
    const version = this.versionAt(offset)
    if (upgradeOf(record) !== null || versionOf(record) !== version || this.#skip.has(offset))
      return null
    try {
      // The value is a view on a large read buffer, which the change must not keep alive.
      const bytes = Buffer.from(value ?? [])
      return {
        version,
        change: this.#format ? this.#format.decode(bytes) : JSON.parse(String(bytes)),
      }
    } catch (cause) {
      const message = `Cannot decode the change at offset ${offset} in '${this.#name}': ${String(cause)}. Pass the writer's changeFormat and skip`
      throw new LogError('FAILED', message, cause)
    }
  }
}
