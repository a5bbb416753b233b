/**
 * The slow profile: a cluster with the product's default timeouts, whose nodes are slow but never silent.
 *
 * The fault model. In a third of the seeds the network loses 5 % of all packets from start to end. In
 * the others, one fault follows another with seconds between them: a node or its disk stands still for
 * up to 1.5 s, each flush takes up to 300 ms longer, or one or all nodes get a CPU only for moments.
 * Faults do not overlap, because together they would silence a node for longer than 1.5 s.
 *
 * What must hold then: all that the cluster profile asks for. Besides, no broker is fenced, no replica
 * leaves an in-sync set, no partition changes its leader, and no node ends. The quorum may elect anew.
 *
 * Two seeds of five play a story of `stalls.ts` instead, with stalls that outlast the timeouts.
 */
import { failureOf } from '#foundation/simulated'
import { World } from '#foundation/simulated'
import type { Trace } from '#foundation/simulated'
import { outcomeOf } from '../seeds.ts'
import type { Outcome, ProfileBounds, Simulation } from '../seeds.ts'
import { Violation } from '../violation.ts'
import type { Cluster } from './cluster.ts'
import { electLeaders, reassign } from './operations/admin.ts'
import { operations } from './operations/index.ts'
import { describeCluster, drawCluster, SLOW_FAULT_KINDS, withDefaultTimeouts } from './profile.ts'
import type { ClusterProfile } from './profile.ts'
import { ClusterScenario } from './run.ts'
import { playPauses, playSlowTurns } from './stalls.ts'
import { Scene } from './transactions/scene.ts'

/** Leaves out the operations that change leaders on purpose. */
const OPERATIONS = operations.filter((one) => one !== electLeaders && one !== reassign)
const REMOVAL = /^(broker\.fenced|isr\.shrink|partition\.(leaders?|offline))$/
const FAULT_GAP_MS = [3_500, 6_000] as const
/** Check often, because a process keeps only its last log lines. */
const CHECK_MS = 1_000

export interface SlowProfile extends ClusterProfile {
  /** A story other than `faults` takes only the seed and the number of faults from the profile. */
  readonly story: 'faults' | 'pauses' | 'slow turns'
}

export const slow: Simulation<SlowProfile> = {
  name: 'slow',
  draw: drawSlow,
  describe: (it) => (it.story === 'faults' ? describeCluster(it) : `story=${it.story}`),
  run: (it, options) => (it.story === 'faults' ? runSlow(it, options) : runStory(it, options)),
}

function drawSlow(seed: number, bounds: ProfileBounds): SlowProfile {
  const prng = new World({ seed }).prng('slow profile')
  const cluster = drawReplicated(seed)
  const story = prng.pick(['faults', 'faults', 'faults', 'pauses', 'slow turns'] as const)
  const isLossy = story === 'faults' && prng.chance(1 / 3)
  const faults = prng.int(4, 10)
  return {
    ...cluster,
    seed,
    story,
    nodes: withDefaultTimeouts(cluster.nodes),
    network: { splitChance: cluster.network.splitChance ?? 0, lossChance: isLossy ? 0.05 : 0 },
    // Spread the operations over the whole time of the faults.
    thinkMs: ((FAULT_GAP_MS[0] + FAULT_GAP_MS[1]) * faults * cluster.clients) / cluster.operations,
    operations: Math.min(cluster.operations, bounds.operationsMax ?? Infinity),
    // Pauses come closest to silence, so they are drawn twice as often.
    faultKinds: isLossy ? [] : ['shortPause', ...SLOW_FAULT_KINDS],
    faults: isLossy ? 0 : Math.min(faults, bounds.faultsMax ?? Infinity),
    faultGapMs: FAULT_GAP_MS,
    rottingNode: null,
  }
}

/** A cluster of more than one node, without transactions. */
function drawReplicated(seed: number): ClusterProfile {
  const profile = drawCluster(seed, {}, 0)
  return profile.nodes.length > 1 ? profile : drawReplicated(seed + 1_000_000)
}

function runSlow(profile: ClusterProfile, { trace }: { trace: Trace }): Promise<Outcome> {
  const scenario = new ClusterScenario(profile, trace, OPERATIONS)
  const { world, cluster } = scenario
  const check = (): void => {
    checkNobodyIsRemoved(cluster)
    world.schedule(CHECK_MS, 'check that nobody is removed', check)
  }
  check()
  scenario.beforeComparison = check
  return scenario.run()
}

async function runStory(profile: SlowProfile, { trace }: { trace: Trace }): Promise<Outcome> {
  const { seed, story, faults } = profile
  const scene = new Scene({ nodes: 3, hasDefaultTimeouts: true, seed, trace })
  const script = () => (story === 'pauses' ? playPauses(scene, faults) : playSlowTurns(scene))
  const failure = await failureOf(() => scene.play(script))
  return outcomeOf({ world: scene.world, starts: scene.cluster.starts }, failure)
}

export function checkNobodyIsRemoved({ nodes }: Cluster): void {
  for (const { id, process, lastProblem } of nodes) {
    if (lastProblem !== null)
      throw new Violation('only slow', `node ${id} ended: ${lastProblem.message}`)
    const line = process?.telemetry.lines.find(({ event }) => REMOVAL.test(event))
    if (line === undefined) continue
    throw new Violation('only slow', `node ${id} at ${Math.round(line.atMs)} ms: ${line.message}`)
  }
}
