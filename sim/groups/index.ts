import type { Simulation } from '../seeds.ts'
import { describeGroups, drawGroups } from './profile.ts'
import type { GroupsProfile } from './profile.ts'
import { GroupsScenario } from './run.ts'

/** A cluster with a consumer group (KIP-848), a share group (KIP-932) and often a streams group (KIP-1071). */
export const groups: Simulation<GroupsProfile> = {
  name: 'groups',
  draw: drawGroups,
  describe: describeGroups,
  run: (profile, { trace }) => new GroupsScenario(profile, trace).run(),
}
