/** A named reader that falls behind the snapshots, for the embedded and the replicated profile. */
import type { Prng } from '../src/base/index.ts'
import { LogError } from '../src/log/embedded/index.ts'
import type { ChangeReader } from '../src/log/embedded/index.ts'
import type { MachineHistory } from '../src/log/embedded/machine/index.ts'
import { Violation } from './violation.ts'

type Machine = Pick<MachineHistory<unknown>, 'openReader'> & { readonly appliedEnd: number }

/** It outlives the processes of its program, and remembers what they were promised. */
export class SlowReader {
  /** False in some runs, because a log without readers is trimmed sooner. */
  readonly isActive: boolean
  readonly #name: string
  readonly #prng: Prng
  readonly #applied: ReadonlyMap<number, string>
  /**
   * The position is at least this. Null until the reader has once reached the end: before that, a
   * trim that is older than the reader may pass it.
   */
  #storedOffset: number | null = null
  #ackedEnd = 0

  /** @param applied what `apply` has got, by offset, as the JSON of `[version, change]` */
  constructor(name: string, prng: Prng, applied: ReadonlyMap<number, string>) {
    this.isActive = prng.chance(0.6)
    this.#name = name
    this.#prng = prng
    this.#applied = applied
  }

  /**
   * Opens the reader, takes some changes, and closes it. Rejects with Violation and LogError.
   *
   * @param pause is awaited before the close, so that the position may be stored in the background
   */
  async visit(machine: Machine, pause: () => Promise<void>): Promise<void> {
    const storedOffset = this.#storedOffset
    const after = machine.appliedEnd === 0 ? null : { offset: machine.appliedEnd - 1 }
    try {
      const reader = await machine.openReader(this.#name, storedOffset === null ? { after } : {})
      if (storedOffset === null) this.#ackedEnd = reader.offset
      else if (reader.offset < storedOffset) throw this.#violation(`is back at ${reader.offset}`)
      try {
        await this.#read(reader, storedOffset === null ? Infinity : this.#prng.pick([1, 3, 100]))
        if (this.#prng.chance(0.2)) await pause()
      } catch (error) {
        await reader.close().catch(() => {})
        throw error
      }
      await reader.close()
      this.#storedOffset = reader.offset
    } catch (error) {
      if (!(error instanceof LogError && error.code === 'OUT_OF_RANGE')) throw error
      if (storedOffset !== null) throw this.#violation(`was not waited for. ${error.message}`)
    }
  }

  async #read(reader: ChangeReader<unknown>, countMax: number): Promise<void> {
    this.#checkNoneBetween(this.#ackedEnd, reader.offset)
    let next = reader.offset
    let count = 0
    for await (const { offset, version, change } of reader.changes()) {
      this.#checkNoneBetween(next, offset)
      if (offset < next || JSON.stringify([version, change]) !== this.#applied.get(offset)) {
        throw this.#violation(`has got a wrong change at ${offset}`)
      }
      next = offset + 1
      this.#ackedEnd = Math.max(this.#ackedEnd, next)
      reader.ack(offset)
      if (++count === countMax) break
    }
  }

  #checkNoneBetween(offset: number, offsetEnd: number): void {
    for (let at = offset; at < offsetEnd; at++) {
      if (this.#applied.has(at)) throw this.#violation(`has missed offset ${at}`)
    }
  }

  #violation(what: string): Violation {
    return new Violation('reader', `${this.#name} ${what}`)
  }
}
