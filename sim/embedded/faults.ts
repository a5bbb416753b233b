import type { Prng } from '#foundation/base'
import type { DiskEffect, DiskOperation, Machine, SimProcess } from '#foundation/simulated'
import type { FaultKind } from './profile.ts'

const WRITING: readonly DiskOperation[] = ['write', 'writeFile', 'truncate', 'rename']
const SYNCING: readonly DiskOperation[] = ['sync', 'syncDirectory']
const MOMENTS = ['before', 'midway', 'after'] as const

/** The faults of a machine whose program has an embedded log. */
export class MachineFaults {
  readonly #machine: Machine
  readonly #prng: Prng
  readonly #undo: (() => void)[] = []

  constructor(machine: Machine, prng: Prng) {
    this.#machine = machine
    this.#prng = prng
  }

  heal(): void {
    for (const undo of this.#undo) undo()
  }

  strike(kind: FaultKind, process: SimProcess): void {
    this.#machine.world.note(`nemesis: ${kind}`)
    const prng = this.#prng
    const { volume } = this.#machine
    const nth = prng.int(1, prng.pick([3, 20, 100]))
    switch (kind) {
      case 'kill':
        return process.kill()
      case 'killInCall':
        return this.#inject(undefined, nth, { kind: 'kill', when: prng.pick(MOMENTS) })
      case 'powerCut':
        return this.#machine.powerCut()
      case 'powerCutInCall':
        return this.#inject(undefined, nth, { kind: 'powerCut', when: prng.pick(MOMENTS) })
      case 'writeError':
        return this.#inject(WRITING, nth, { kind: 'fail', code: 'IO' })
      case 'syncError':
        return this.#inject(SYNCING, Math.ceil(nth / 3), { kind: 'fail', code: 'IO' })
      case 'noSpace': {
        volume.capacityBytes = volume.usedBytes + prng.int(0, 3_000)
        const undo = (): void => void (volume.capacityBytes = Infinity)
        this.#undo.push(undo)
        this.#machine.world.schedule(prng.int(50, 2_000), 'nemesis: enough', undo)
        return
      }
      case 'slowDisk':
        return volume.stall(prng.int(50, 2_000))
      case 'clockJump':
        return this.#machine.jumpWall(prng.pick([-3_600_000, -1_000, 1_000, 86_400_000]))
    }
  }

  #inject(operations: readonly DiskOperation[] | undefined, nth: number, effect: DiskEffect): void {
    const fault = { nth, effect, ...(operations === undefined ? {} : { operations }) }
    this.#undo.push(this.#machine.volume.inject(fault))
  }
}
