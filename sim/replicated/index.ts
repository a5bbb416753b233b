import type { Simulation } from '../seeds.ts'
import { describeReplicated, drawReplicated } from './profile.ts'
import type { ReplicatedProfile } from './profile.ts'
import { ReplicatedScenario } from './run.ts'

/** Programs that share a state machine of `highwater/log/replicated`. */
export const replicated: Simulation<ReplicatedProfile> = {
  name: 'replicated',
  draw: drawReplicated,
  describe: describeReplicated,
  run: (profile, { trace }) => new ReplicatedScenario(profile, trace).run(),
}
