import type { Simulation } from '../../seeds.ts'
import { describeCluster } from '../profile.ts'
import type { ClusterProfile } from '../profile.ts'
import { drawCuts } from './plan.ts'
import { CutsScenario } from './run.ts'

/** Nodes with default settings, which all lose power during or right after an operation. */
export const cuts: Simulation<ClusterProfile> = {
  name: 'cuts',
  draw: drawCuts,
  describe: describeCluster,
  run: (profile, { trace }) => new CutsScenario(profile, trace).run(),
}
