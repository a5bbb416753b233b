import type { Simulation } from '../seeds.ts'
import { describeReplicated, drawReplicated } from './profile.ts'
import type { ReplicatedProfile } from './profile.ts'
import { runReplicated } from './run.ts'

/** Programs that share a state machine of `highwater/log/replicated`. */
export const replicated: Simulation<ReplicatedProfile> = {
  name: 'replicated',
  draw: drawReplicated,
  describe: describeReplicated,
  run: runReplicated,
}
