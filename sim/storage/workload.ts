import type { SimProcess, World } from '#foundation/simulated'
import { SimClient } from '../client.ts'
import { Workload } from '../workload.ts'
import { operations } from './operations/index.ts'
import { produce } from './operations/produce.ts'
import type { Profile } from './profile.ts'
import type { Shadow } from './shadow.ts'

/**
 * The topic names that clients create and delete. Two differ only in case if the file system
 * ignores it.
 */
export function topicNamesOf({ disk, hasLargeCommits }: Profile): string[] {
  if (hasLargeCommits) return ['apples']
  return ['apples', 'pears', disk.ignoresCase === true ? 'Apples' : 'plums']
}

export function clientOf(process: SimProcess): SimClient {
  return new SimClient(process, { hostOf: () => 'node', connectMs: 2_000, requestMs: 15_000 })
}

export function workloadOf(world: World, profile: Profile, shadow: Shadow): Workload<Shadow> {
  const machine = world.machine('clients')
  return new Workload({
    prng: world.prng('workload'),
    clients: Array.from({ length: profile.clients }, (_, index) =>
      clientOf(machine.process(`client ${index}`)),
    ),
    shadow,
    // Between two crashes, the journal must grow and a segment must gather a megabyte.
    operations: profile.hasLargeCommits ? [...operations, { ...produce, weight: 60 }] : operations,
    count: profile.operations,
    thinkMs: profile.thinkMs,
  })
}
