import type { Simulation } from '../seeds.ts'
import { describeRequests, drawRequests } from './profile.ts'
import type { RequestsProfile } from './profile.ts'
import { runRequests } from './run.ts'

/** Well-formed requests of every API and version, with extreme values. None may harm a node. */
export const requests: Simulation<RequestsProfile> = {
  name: 'requests',
  draw: drawRequests,
  describe: describeRequests,
  run: runRequests,
}
