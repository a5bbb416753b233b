/**
 * Implements `cut()`, which partitions the simulated network. Cuts may overlap: a path opens when
 * the last cut across it has ended.
 */
import type { Machine } from '#foundation/simulated'
import type { CutSide, Fault } from '../api/faults.ts'
import { check, oneOf } from '../arguments.ts'
import { TestClusterError } from '../errors.ts'
import type { Stage } from '../stage/stage.ts'
import type { Nodes } from './nodes.ts'

type Path = readonly [from: Machine, to: Machine]

export class Cuts {
  readonly #stage: Stage
  readonly #nodes: Nodes
  readonly #clients: Machine
  readonly #cuts = new Set<readonly Path[]>()

  constructor(stage: Stage, nodes: Nodes, clients: Machine) {
    this.#stage = stage
    this.#nodes = nodes
    this.#clients = clients
  }

  add(one: CutSide, other: CutSide): Fault {
    const [left, right] = [this.#machinesOf(one, other), this.#machinesOf(other, one)]
    const forth = left.flatMap((a) => right.filter((b) => a !== b).map((b): Path => [a, b]))
    const paths = [...forth, ...forth.map(([a, b]): Path => [b, a])]
    if (paths.length === 0) {
      const message = 'Cannot cut the network: one side is empty, or both are the same'
      throw new TestClusterError('INVALID_ARGUMENT', message)
    }
    const { network } = this.#stage.world
    this.#cuts.add(paths)
    for (const path of paths) network.block(...path)
    return this.#stage.fault(`no network between ${namesOf(left)} and ${namesOf(right)}`, () => {
      this.#cuts.delete(paths)
      const remaining = [...this.#cuts].flat()
      for (const [from, to] of paths) {
        if (!remaining.some(([a, b]) => a === from && b === to)) network.unblock(from, to)
      }
    })
  }

  hidesFromClients(brokerId: number): boolean {
    const { network } = this.#stage.world
    return this.#nodes.all.some(
      ({ id, machine }) => id === brokerId && network.isBlocked(this.#clients, machine),
    )
  }

  /** A word such as `brokers` leaves out the nodes that the opposite side lists. */
  #machinesOf(side: CutSide, opposite: CutSide): Machine[] {
    const listed = (nodes: CutSide): Machine[] =>
      this.#nodes.processesOf(nodes).map(({ machine }) => machine)
    if (typeof side !== 'string') return listed(side)
    const kinds = {
      brokers: listed(this.#nodes.brokers),
      controllers: listed(this.#nodes.controllers),
      clients: [this.#clients],
    }
    check('the side of a cut', side, oneOf(...Object.keys(kinds), 'all'))
    const excluded = typeof opposite === 'string' ? [] : listed(opposite)
    const machines = side === 'all' ? Object.values(kinds).flat() : kinds[side]
    return machines.filter((machine) => !excluded.includes(machine))
  }
}

function namesOf(machines: readonly Machine[]): string {
  return machines.map(({ name }) => name.replace('-', ' ')).join(', ')
}
