/** A named reader that falls behind the snapshots, for the embedded and the replicated profile. */
import type { Prng } from '#foundation/base'
import { LogError } from '#libraries/embedded-log'
import type { ChangeReader, StoredChange } from '#libraries/embedded-log'
import type { MachineHistory } from '#libraries/state-machine'
import type { Change, Releases, Result } from './releases.ts'
import { Violation } from './violation.ts'

type Machine = Pick<MachineHistory<unknown>, 'openReader' | 'changes'> & {
  readonly appliedEnd: number
}

/** It outlives the processes of its program, and remembers what they were promised. */
export class SlowReader {
  /** False in some runs, because a log without readers is trimmed sooner. */
  readonly isActive: boolean
  readonly #name: string
  readonly #prng: Prng
  readonly #releases: Releases
  readonly #count: (what: string) => void
  readonly #wantsResults: boolean
  /** By offset. */
  readonly #ids = new Map<number, string>()
  /**
   * The position is at least this. Null until the reader has once reached the end: before that, a
   * trim that is older than the reader may pass it.
   */
  #storedOffset: number | null = null
  #ackedEnd = 0

  /** @param count counts an event for the report */
  constructor(name: string, prng: Prng, releases: Releases, count: (what: string) => void) {
    this.isActive = prng.chance(0.6)
    this.#name = name
    this.#prng = prng
    this.#releases = releases
    this.#count = count
    this.#wantsResults = prng.chance(0.75)
  }

  /**
   * Opens the reader, takes some changes, and closes it. Rejects with Violation and LogError.
   *
   * @param pause is awaited before the close, so that the position may be stored in the background
   */
  async visit(machine: Machine, pause: () => Promise<void>): Promise<void> {
    if (this.#prng.chance(0.1)) await this.#readAllResults(machine)
    const storedOffset = this.#storedOffset
    const after = machine.appliedEnd === 0 ? null : { offset: machine.appliedEnd - 1 }
    try {
      const options = { results: this.#wantsResults, ...(storedOffset === null && { after }) }
      const reader = await machine.openReader(this.#name, options)
      if (storedOffset === null) this.#ackedEnd = reader.offset
      else if (reader.offset < storedOffset) throw this.#violation(`is back at ${reader.offset}`)
      try {
        await this.#read(reader, storedOffset === null ? Infinity : this.#prng.pick([1, 3, 100]))
        // A second iteration goes on with the state of the first.
        if (this.#prng.chance(0.3)) await this.#read(reader, 2)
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
    for await (const stored of reader.changes()) {
      const { offset } = stored
      this.#checkNoneBetween(next, offset)
      if (offset < next) throw this.#violation(`is back at ${offset}`)
      this.#check(stored, this.#wantsResults)
      next = offset + 1
      this.#ackedEnd = Math.max(this.#ackedEnd, next)
      reader.ack(offset)
      if (++count === countMax) break
    }
  }

  /** From the oldest snapshot on, so the replay passes the others. No trim waits for it. */
  async #readAllResults(machine: Machine): Promise<void> {
    try {
      for await (const stored of machine.changes({ results: true })) this.#check(stored, true)
    } catch (error) {
      if (!(error instanceof LogError && error.code === 'OUT_OF_RANGE')) throw error
    }
  }

  #check(stored: StoredChange<unknown> & { readonly result?: unknown }, hasResult: boolean): void {
    const { id, offset, version, change, result } = stored
    if (JSON.stringify([version, change]) !== this.#releases.applied.get(offset))
      throw this.#violation(`has got a wrong change at ${offset}`)
    if (id !== (this.#ids.get(offset) ?? id)) throw this.#violation(`has got a new id at ${offset}`)
    this.#ids.set(offset, id)
    if (!hasResult) return
    this.#releases.compare((change as Change).id, result as Result)
    this.#count('results of readers')
  }

  #checkNoneBetween(offset: number, offsetEnd: number): void {
    for (let at = offset; at < offsetEnd; at++) {
      if (this.#releases.applied.has(at)) throw this.#violation(`has missed offset ${at}`)
    }
  }

  #violation(what: string): Violation {
    return new Violation('reader', `${this.#name} ${what}`)
  }
}
