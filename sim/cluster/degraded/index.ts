/**
 * The degraded profile: disks that hang or are slow, while their nodes go on sending heartbeats.
 *
 * Two seeds of three play one of `stories.ts`, which say which replicas must leave the ISR and
 * which must not. The others add both faults to those of the cluster profile, whose promises about
 * records must hold whatever the verdicts are.
 */
import { present } from '#foundation/base'
import { failureOf } from '#foundation/simulated'
import { World } from '#foundation/simulated'
import type { Trace } from '#foundation/simulated'
import { outcomeOf } from '../../seeds.ts'
import type { Outcome, Simulation } from '../../seeds.ts'
import { describeCluster, drawOfSize, LOG_DIR, withDefaultTimeouts } from '../profile.ts'
import type { ClusterProfile } from '../profile.ts'
import { ClusterScenario } from '../run.ts'
import { degrade } from './faults.ts'
import type { Degradation } from './faults.ts'
import { DegradedScene } from './scene.ts'
import { STORIES } from './stories.ts'
import type { Story } from './stories.ts'

export interface StoryPlan {
  readonly seed: number
  readonly story: keyof typeof STORIES
  readonly degradation: Degradation
  readonly hitsController: boolean
}

export interface DegradedProfile extends ClusterProfile {
  /** A story takes nothing else from the profile. */
  readonly plan: StoryPlan | null
}

const DEGRADATIONS = ['hanging', 'slow'] as const
const RUN_MS = 50_000

export const degraded: Simulation<DegradedProfile> = {
  name: 'degraded',
  draw(seed, { operationsMax = Infinity, faultsMax = Infinity }) {
    const prng = new World({ seed }).prng('degraded profile')
    const cluster = drawOfSize(seed, prng.pick([3, 3, 4, 5]))
    const story = prng.pick(Object.keys(STORIES)) as StoryPlan['story']
    const plan = {
      seed,
      story,
      degradation: prng.pick(DEGRADATIONS),
      hitsController: prng.chance(0.5),
    }
    return {
      ...cluster,
      seed,
      plan: seed % 3 === 0 ? null : plan,
      nodes: withDefaultTimeouts(cluster.nodes),
      thinkMs: (2 * RUN_MS * cluster.clients) / cluster.operations,
      operations: Math.min(cluster.operations, operationsMax),
      faults: Math.min(cluster.faults, faultsMax, 8),
      faultGapMs: [2_000, 10_000],
    }
  },
  describe: (it) => (it.plan === null ? describeCluster(it) : JSON.stringify(it.plan)),
  run: (it, { trace }) => (it.plan === null ? runAmongFaults(it, trace) : runStory(it.plan, trace)),
}

export async function runStory(plan: StoryPlan, trace: Trace): Promise<Outcome> {
  const { seed, hitsController } = plan
  const { play, properties = {}, degradation = plan.degradation }: Story = STORIES[plan.story]
  const scene = new DegradedScene({ nodes: 3, hasDefaultTimeouts: true, seed, trace, properties })
  const script = async (): Promise<void> => {
    await scene.begin()
    const [first, second] = scene.cluster.nodes.filter((node) => node !== scene.controller)
    const [hit, witness] = hitsController ? [scene.controller, first] : [first, scene.controller]
    scene.watch(present(witness, 'a witness'), degradation)
    await play({
      scene,
      degradation,
      degraded: present(hit, 'a node'),
      other: present(second, 'another'),
    })
    await scene.end()
  }
  const failure = await failureOf(() => scene.play(script))
  return outcomeOf({ world: scene.world, starts: scene.cluster.starts }, failure)
}

function runAmongFaults(profile: ClusterProfile, trace: Trace): Promise<Outcome> {
  const scenario = new ClusterScenario(profile, trace)
  const { world, cluster } = scenario
  const prng = world.prng('degraded disks')
  for (let count = 0; count < 2; count++) {
    world.schedule(prng.int(2_000, RUN_MS / 2), 'a disk falls degraded', () =>
      degrade(
        prng.pick(cluster.nodes),
        LOG_DIR,
        prng.pick(DEGRADATIONS),
        prng.int(4_000, RUN_MS / 2),
      ),
    )
  }
  return scenario.run()
}
