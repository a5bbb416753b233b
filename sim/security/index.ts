import { describeCluster } from '../cluster/profile.ts'
import type { Simulation } from '../seeds.ts'
import { drawSecurity } from './profile.ts'
import type { SecurityProfile } from './profile.ts'
import { SecurityScenario } from './run.ts'

/** A cluster with SASL and an authorizer, whose ACLs and users change under load and faults. */
export const security: Simulation<SecurityProfile> = {
  name: 'security',
  draw: drawSecurity,
  describe: describeCluster,
  run: (profile, { trace }) => new SecurityScenario(profile, trace).run(),
}
