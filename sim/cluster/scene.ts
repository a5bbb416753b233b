import { World } from '#foundation/simulated'
import type { SimNetworkOptions, Trace } from '#foundation/simulated'
import { poisonReturnedMemory } from '../poison.ts'
import { Cluster } from './cluster.ts'
import type { ClusterPlan } from './profile.ts'

interface ScenePlan extends ClusterPlan {
  readonly seed: number
  readonly network?: SimNetworkOptions
}

/** What all parts of a run with whole nodes share. A profile extends it with its own state. */
export class ClusterScene<Profile extends ScenePlan> {
  readonly world: World
  readonly profile: Profile
  readonly cluster: Cluster
  readonly counts: Record<string, number> = {}

  constructor(profile: Profile, trace: Trace) {
    poisonReturnedMemory()
    this.profile = profile
    this.world = new World({ seed: profile.seed, network: profile.network ?? {}, trace })
    this.cluster = new Cluster(this.world, profile)
  }

  /** How often a node has started. */
  get starts(): number {
    return this.cluster.starts
  }

  /** Counts an event for the report, which shows whether the seeds reach it. */
  count(what: string, times = 1): void {
    this.counts[what] = (this.counts[what] ?? 0) + times
  }

  /** Lets a loop run beside the others. If it throws, the seed fails. */
  spawn(loop: Promise<unknown>): void {
    loop.catch((error: unknown) => this.world.fail(error))
  }
}
