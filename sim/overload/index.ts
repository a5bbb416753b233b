import type { Simulation } from '../seeds.ts'
import { describeOverload, drawOverload } from './profile.ts'
import type { OverloadProfile } from './profile.ts'
import { OverloadRun } from './run.ts'

/** Three nodes whose work takes time, and clients that ask for more than they can do. */
export const overload: Simulation<OverloadProfile> = {
  name: 'overload',
  draw: drawOverload,
  describe: describeOverload,
  run: (profile, { trace }) => new OverloadRun(profile, trace).run(),
}
