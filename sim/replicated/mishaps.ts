/** The faults that strike a program. Each ends by itself. */
import type { Prng } from '../../src/base/index.ts'
import type { Cluster } from '../cluster/cluster.ts'
import { partitionOf } from '../cluster/leader-faults.ts'
import type { Machine, World } from '../index.ts'
import { LOG_NAME } from './program.ts'
import type { Program } from './program.ts'

const KINDS = [
  'kill',
  'pause',
  'isolate',
  'loseAnswers',
  'delayRequests',
  'cutOffWithLeader',
] as const

export function strikeProgram(world: World, cluster: Cluster, program: Program, prng: Prng): void {
  const { machine, process } = program
  const { network } = world
  const all = cluster.nodes.map((node) => node.machine)
  const leader =
    cluster.node(partitionOf(cluster, LOG_NAME)?.leader ?? -1)?.machine ?? prng.pick(all)
  const kind = prng.pick(KINDS)
  const forMs = prng.int(50, prng.pick([2_000, 6_000]))
  const later = (undo: () => void, afterMs = forMs): void =>
    void world.schedule(afterMs, 'nemesis: enough', undo)
  const separate = (
    side: readonly Machine[],
    others: readonly Machine[],
    afterMs?: number,
  ): void => {
    const pairs = side.flatMap((a) => others.map((b) => [a, b] as const))
    network.partition(side, others)
    later(() => {
      for (const [a, b] of pairs) {
        network.unblock(a, b)
        network.unblock(b, a)
      }
    }, afterMs)
  }
  world.note(`nemesis: ${kind} ${machine.name}`)
  switch (kind) {
    case 'kill':
      return process.kill()
    case 'pause':
      process.freeze()
      return later(() => process.thaw())
    case 'isolate':
      return separate([machine], all)
    case 'loseAnswers':
      network.block(leader, machine)
      return later(() => {
        network.cut((link) => link.joins(machine, leader))
        network.unblock(leader, machine)
      })
    case 'delayRequests':
      return network.stall(machine, leader, forMs)
    case 'cutOffWithLeader':
      // Long enough for the others to elect a successor.
      return separate(
        [machine, leader],
        all.filter((it) => it !== leader),
        4_000 + forMs,
      )
  }
}
