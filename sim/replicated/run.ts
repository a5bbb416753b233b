/** Runs one seed of the replicated profile: programs work during faults, and a last copy checks the log. */
import { failureOf } from '../../src/world/index.ts'
import type { SimClient } from '../client.ts'
import { Cluster } from '../cluster/cluster.ts'
import { partitionOf, strikeLeader } from '../cluster/leader-faults.ts'
import { Nemesis } from '../cluster/nemesis.ts'
import { keepRunning } from '../cluster/service-manager.ts'
import { clientOf } from '../cluster/workload.ts'
import { World } from '../index.ts'
import type { Trace } from '../index.ts'
import { poisonReturnedMemory } from '../poison.ts'
import { outcomeOf } from '../seeds.ts'
import type { Outcome } from '../seeds.ts'
import { Violation } from '../violation.ts'
import { History } from './history.ts'
import { cutOffWithLeader, strikeProgram } from './mishaps.ts'
import { TICK_MS } from './profile.ts'
import type { ReplicatedProfile } from './profile.ts'
import { LOG_NAME, Program } from './program.ts'

const RUN_MS_MAX = 15 * 60_000
/** Without faults, a program must confirm a commit within this time. */
const RECOVERY_MS_MAX = 120_000

export async function runReplicated(
  profile: ReplicatedProfile,
  { trace }: { trace: Trace },
): Promise<Outcome> {
  poisonReturnedMemory()
  const world = new World({ seed: profile.seed, network: profile.network, trace })
  const cluster = new Cluster(world, profile)
  const history = new History()
  const running = scenario(world, cluster, profile, history)
  const failure = await failureOf(() => world.settle(running, { forMs: RUN_MS_MAX }))
  return { ...outcomeOf(world, cluster.starts, failure), counts: history.counts }
}

async function scenario(
  world: World,
  cluster: Cluster,
  profile: ReplicatedProfile,
  history: History,
): Promise<void> {
  const { nodes } = cluster
  const prng = world.prng('replicated run')
  const admin = clientOf(world.machine('inspector').process('admin'))
  const nemesis = new Nemesis(world, cluster, admin, profile)
  const until = async (what: string, isSo: () => boolean): Promise<void> => {
    if (await waitFor(admin, RECOVERY_MS_MAX, isSo)) return
    throw new Violation('liveness', `${what} does not happen`)
  }

  for (const node of nodes) await node.format()
  for (const node of nodes) node.start()
  void keepRunning(cluster, admin.process, () => false)
  await until('the start', () => nodes.every(({ isUp }) => isUp))
  const programs = Array.from({ length: profile.log.programs }, (_, index) => {
    const program = new Program(world, profile, history, `app${index}`)
    program.onConfirmed = () => nemesis.answered(prng.pick(nodes).id)
    return program
  })
  // In the other seeds, faults also strike while the log is created.
  if (prng.chance(0.8)) await until('the first commit', () => history.end > 0)

  const endMs = world.nowMs + profile.operations * TICK_MS
  for (let faults = 0; faults < profile.faults && world.nowMs < endMs; faults++) {
    await admin.sleep(nemesis.gapMs())
    const chance = prng.float()
    const topic = prng.pick([LOG_NAME, LOG_NAME, `${LOG_NAME}.meta`])
    if (chance < 0.5) strikeProgram(world, cluster, prng.pick(programs), prng)
    else if (chance < 0.75) nemesis.strike()
    else await strikeLeader(cluster, nemesis, admin, prng, topic)
  }
  await admin.sleep(Math.max(0, endMs - world.nowMs))
  nemesis.heal()

  if (profile.log.deposesLeader) {
    await waitFor(admin, 5_000, () => partitionOf(cluster, LOG_NAME)?.isr.length === 3)
    cutOffWithLeader(world, cluster, prng.pick(programs))
    await admin.sleep(500)
    const { end } = history
    if (await waitFor(admin, 15_000, () => history.end > end)) history.count('deposed leaders')
    await admin.sleep(profile.thinkMs)
    nemesis.heal()
  }

  // All nodes lose power when the last program has its commit confirmed.
  let waitingCount = programs.length
  for (const program of programs) {
    program.onConfirmed = () => {
      program.onConfirmed = () => {}
      if (--waitingCount === 0) for (const node of nodes) node.powerCut()
    }
    program.endAfterNextCommit()
  }
  await until('a commit of each program', () => programs.every(({ hasEnded }) => hasEnded))
  const last = new Program(world, profile, history, 'last')
  last.endAfterNextCommit()
  await until('a commit after the power cut', () => last.hasEnded)
  for (const node of nodes) node.kill()
}

/** False if the time passes first. */
async function waitFor(admin: SimClient, forMs: number, isSo: () => boolean): Promise<boolean> {
  for (let waitedMs = 0; waitedMs < forMs && !isSo(); waitedMs += 50) await admin.sleep(50)
  return isSo()
}
