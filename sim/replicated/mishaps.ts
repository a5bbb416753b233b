/** The faults that strike a program. */
import type { Prng } from '#foundation/base'
import type { Machine, World } from '#foundation/simulated'
import type { Cluster } from '../cluster/cluster.ts'
import { partitionOf } from '../cluster/leader-faults.ts'
import { LOG_NAME } from './program.ts'
import type { Program } from './program.ts'

const KINDS = ['kill', 'pause', 'isolate', 'loseAnswers', 'delayRequests'] as const

/** Each fault ends by itself. */
export function strikeProgram(
  world: World,
  cluster: Cluster,
  program: Pick<Program, 'machine' | 'process'>,
  prng: Prng,
): void {
  const { machine, process } = program
  const { network } = world
  const all = cluster.nodes.map((node) => node.machine)
  const leader = leaderOf(cluster) ?? prng.pick(all)
  const kind = prng.pick(KINDS)
  const forMs = prng.int(50, prng.pick([2_000, 6_000]))
  const later = (undo: () => void): void => void world.schedule(forMs, 'nemesis: enough', undo)
  world.note(`nemesis: ${kind} ${machine.name}`)
  switch (kind) {
    case 'kill':
      return process.kill()
    case 'pause':
      process.freeze()
      return later(() => process.thaw())
    case 'isolate':
      network.partition([machine], all)
      return later(() => {
        for (const node of all) {
          network.unblock(machine, node)
          network.unblock(node, machine)
        }
      })
    case 'loseAnswers':
      network.block(leader, machine)
      return later(() => {
        network.cut((link) => link.joins(machine, leader))
        network.unblock(leader, machine)
      })
    case 'delayRequests':
      return network.stall(machine, leader, forMs)
  }
}

/** Until the network is healed, neither of the two can learn that another node has taken over. */
export function cutOffWithLeader(
  world: World,
  cluster: Cluster,
  { machine }: Pick<Program, 'machine'>,
): void {
  const leader = leaderOf(cluster)
  if (leader === undefined) return
  world.note(`nemesis: cut off ${machine.name} with ${leader.name}`)
  const others = cluster.nodes.map((node) => node.machine).filter((it) => it !== leader)
  world.network.partition([machine, leader], others)
}

function leaderOf(cluster: Cluster): Machine | undefined {
  return cluster.node(partitionOf(cluster, LOG_NAME)?.leader ?? -1)?.machine
}
