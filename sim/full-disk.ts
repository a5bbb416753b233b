/**
 * The last part of some seeds of the embedded and the replicated profile. A forgotten reader or the
 * kept history fills the disk, and nobody adds space. The program takes the manual's way back,
 * crashes on it, and must be able to commit again.
 */
import type { Prng } from '#foundation/base'
import { LogError } from '#libraries/embedded-log'
import type { StateMachine } from '#libraries/embedded-log'
import { Violation } from './violation.ts'

export const WAYS_BACK = ['removeReader', 'keepChangesMs', 'erase'] as const
export type WayBack = (typeof WAYS_BACK)[number]

/** A disk is freed by whole segments. */
export const SEGMENT_BYTES = 100_000
const PADDING = '.'.repeat(40_000)
const HELD_CHANGES = 20

type Machine = Pick<
  StateMachine<object, never, unknown>,
  'readers' | 'openReader' | 'removeReader' | 'snapshot' | 'erase' | 'close'
>

export interface FullDiskHost<Opened extends Machine> {
  /** Both check what they find, and reject with LogError. */
  open(options: { keepChangesMs: number; snapshotBytes: number }): Promise<Opened>
  commit(machine: Opened, padding: string): Promise<void>
  /** From now on the disks have only so much room. */
  limit(freeBytes: number): Promise<void> | void
  crashSoon(): void
}

/** It outlives the processes of its program. */
export class FullDisk {
  isOver = false
  readonly #way: WayBack
  readonly #prng: Prng
  #isFull = false
  #crashesLeft: number

  constructor(way: WayBack, prng: Prng, mayCrash: boolean) {
    this.#way = way
    this.#prng = prng
    this.#crashesLeft = mayCrash ? prng.int(0, 3) : 0
  }

  /** One start of the program. Call it until {@link isOver}. Rejects with LogError and Violation. */
  async run<Opened extends Machine>(host: FullDiskHost<Opened>): Promise<void> {
    const way = this.#way
    const keeps = way === 'erase' || (way === 'keepChangesMs' && !this.#isFull)
    const maybeCrash = () => this.#crashesLeft-- > 0 && host.crashSoon()
    if (this.#isFull && (way === 'keepChangesMs' || this.#prng.chance(0.3))) maybeCrash()
    const machine = await host.open({
      keepChangesMs: keeps ? Infinity : 0,
      snapshotBytes: SEGMENT_BYTES,
    })
    try {
      if (!this.#isFull) {
        await this.#fill(host, machine)
        if (way === 'keepChangesMs' || this.#prng.chance(0.5)) return
      }
      maybeCrash()
      if (way === 'removeReader') await machine.removeReader('forgotten')
      if (way === 'erase') await machine.erase({ force: true })
      for (let count = 0; count < 3; count++) await host.commit(machine, PADDING)
      this.isOver = true
    } finally {
      await machine.close()
    }
  }

  async #fill<Opened extends Machine>(host: FullDiskHost<Opened>, machine: Opened): Promise<void> {
    for (const { name } of await machine.readers()) await machine.removeReader(name)
    if (this.#way === 'removeReader') await machine.openReader('forgotten')
    for (let count = 1; count <= HELD_CHANGES; count++) {
      await host.commit(machine, PADDING)
      // The way back frees what lies before the older of two snapshots.
      if (count >= HELD_CHANGES - 1) await machine.snapshot()
    }
    await host.limit(this.#prng.pick([0, this.#prng.int(0, 200_000)]))
    this.#isFull = true
    try {
      for (let count = 0; count < 100; count++) await host.commit(machine, PADDING)
    } catch (error) {
      if (error instanceof LogError && ['NO_SPACE', 'UNAVAILABLE'].includes(error.code)) return
      throw error
    }
    throw new Violation('full disk', 'it does not fill, so changes that are held were deleted')
  }
}
