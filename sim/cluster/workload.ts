import type { SimProcess, World } from '#foundation/simulated'
import { SimClient } from '../client.ts'
import { Workload } from '../workload.ts'
import type { ClusterOperation } from './operation.ts'
import { operations as allOperations } from './operations/index.ts'
import type { ClusterProfile } from './profile.ts'
import type { ClusterShadow } from './shadow.ts'

export function clientOf(process: SimProcess, requestMs = 12_000, hostPrefix = 'node'): SimClient {
  const hostOf = (nodeId: number): string => `${hostPrefix}${nodeId}`
  return new SimClient(process, { hostOf, connectMs: 1_000, requestMs })
}

export function workloadOf(
  world: World,
  profile: ClusterProfile,
  shadow: ClusterShadow,
  operations: readonly ClusterOperation[] = allOperations,
): Workload<ClusterShadow> {
  const machine = world.machine('clients')
  return new Workload({
    prng: world.prng('workload'),
    clients: Array.from({ length: profile.clients }, (_, index) =>
      clientOf(machine.process(`client ${index}`)),
    ),
    shadow,
    operations,
    count: profile.operations,
    thinkMs: profile.thinkMs,
  })
}
