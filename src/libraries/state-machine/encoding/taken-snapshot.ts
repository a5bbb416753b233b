/** A snapshot that a machine has taken of its state, and that is not yet stored or discarded. */
import { assert } from '#foundation/base'
import { TimeSlice } from '#foundation/io'
import type { Clock } from '#foundation/io'
import type { FrozenState } from '../built-in.ts'
import { joinSnapshot } from '../format.ts'
import type { Upgrade } from '../format.ts'
import type { Rules } from '../rules.ts'
import { dataOf } from './snapshot-data.ts'
import type { SnapshotData } from './snapshot-data.ts'

/** A frozen state keeps memory, so whoever takes or holds a snapshot must release it. */
export interface TakenSnapshot extends SnapshotData {
  /** Adds a holder, which must call {@link release} too. */
  hold(): void
  release(): void
}

export function encodedSnapshot(bytes: Buffer): TakenSnapshot {
  return { ...dataOf(bytes), hold() {}, release() {} }
}

/** Encodes a frozen state as it is read, and lets the event loop turn meanwhile. */
export class FrozenSnapshot implements TakenSnapshot {
  readonly sizeBytes: number
  readonly #rules: Rules
  readonly #header: Buffer
  readonly #frozen: FrozenState
  readonly #clock: Clock
  readonly #onEncoded: ((sizeBytes: number) => void) | undefined
  #holderCount = 1

  /** @param onEncoded gets the true size, each time that all chunks have been read */
  constructor(
    { rules, state, upgrades }: { rules: Rules; state: object; upgrades: readonly Upgrade[] },
    clock: Clock,
    onEncoded?: (sizeBytes: number) => void,
  ) {
    const { streamedFormat, version, fields } = rules
    assert(streamedFormat !== null, 'Only a streamed format can freeze a state')
    this.#rules = rules
    this.#header = version > 1 ? joinSnapshot({ upgrades, fields }, Buffer.of()) : Buffer.of()
    this.#clock = clock
    this.#onEncoded = onEncoded
    this.sizeBytes = streamedFormat.sizeOf(state)
    this.#frozen = streamedFormat.freeze(state)
  }

  /** Throws LogError TOO_LARGE. */
  async *chunks(): AsyncGenerator<Buffer, void> {
    const slice = new TimeSlice(this.#clock, 'background')
    if (this.#header.length > 0) yield this.#header
    this.#assertHeld()
    let sizeBytes = 0
    for (const part of this.#frozen.parts()) {
      this.#rules.checkSize((sizeBytes += part.length))
      yield part
      if (slice.isSpent()) await slice.yield()
      this.#assertHeld()
    }
    this.#onEncoded?.(sizeBytes)
  }

  hold(): void {
    this.#assertHeld()
    this.#holderCount += 1
  }

  release(): void {
    this.#assertHeld()
    if (--this.#holderCount === 0) this.#frozen.release()
  }

  #assertHeld(): void {
    assert(this.#holderCount > 0, 'A frozen state is used only until it is released')
  }
}
