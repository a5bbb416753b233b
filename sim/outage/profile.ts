/**
 * What a seed decides in the outage profile. Its cluster acknowledges from the page cache, as Kafka
 * does.
 *
 * Faults. All nodes lose power at once, sometimes again during their recovery. Unsynced data is
 * kept, lost or torn. All nodes restart within seconds.
 *
 * Checks. The cluster recovers by itself within two minutes. A partition loses at most a tail, and
 * nothing that its last leader still has on disk. Offsets, values and sequence numbers are right,
 * and all replicas have the same bytes.
 */
import { World } from '#foundation/simulated'
import { drawCluster } from '../cluster/profile.ts'
import type { ClusterProfile } from '../cluster/profile.ts'
import type { ProfileBounds } from '../seeds.ts'

export function drawOutage(seed: number, bounds: ProfileBounds = {}): ClusterProfile {
  const prng = new World({ seed }).prng('outage profile')
  const cluster = drawCluster(seed, bounds, 0)
  const outages = prng.int(1, 5)
  return {
    ...cluster,
    nodes: cluster.nodes.map((node) => ({
      ...node,
      properties: new Map([...node.properties, ['log.flush.before.ack', 'false']]),
    })),
    flushBeforeAck: false,
    deletesTopics: false,
    network: { splitChance: cluster.network.splitChance ?? 0 },
    thinkMs: prng.pick([5, 50, 200]),
    operations: Math.min(prng.int(40, 300), bounds.operationsMax ?? Infinity),
    faultKinds: ['powerCutAll'],
    faults: Math.min(outages, bounds.faultsMax ?? Infinity),
    faultGapMs: prng.pick([[20, 400] as const, [200, 4_000] as const]),
    rottingNode: null,
  }
}
