/** What else happens around a state machine, in the embedded and the replicated profile. */
import type { World } from '#foundation/simulated'
import { WAYS_BACK } from './full-disk.ts'
import type { WayBack } from './full-disk.ts'
import { drawBug } from './spoiling.ts'
import type { Bug } from './spoiling.ts'

export interface MachinePlan {
  readonly hasReadOnly: boolean
  readonly bug: Bug | null
  /** Set if the disk fills in the end. The way back needs snapshots, so the rules have no bug then. */
  readonly wayBack: WayBack | null
}

export function drawMachinePlan(world: World): MachinePlan {
  const prng = world.prng('machine plan')
  const dice = prng.float()
  return {
    hasReadOnly: prng.chance(0.5),
    bug: dice < 0.3 ? drawBug(prng) : null,
    wayBack: dice > 0.75 ? prng.pick(WAYS_BACK) : null,
  }
}
