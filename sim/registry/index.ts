import type { Simulation } from '../seeds.ts'
import { describeRegistry, drawRegistry } from './profile.ts'
import type { RegistryProfile } from './profile.ts'
import { RegistryScenario } from './run.ts'

/** Clients that use the schema registry on all nodes at once. */
export const registry: Simulation<RegistryProfile> = {
  name: 'registry',
  draw: drawRegistry,
  describe: describeRegistry,
  run: (profile, { trace }) => new RegistryScenario(profile, trace).run(),
}
