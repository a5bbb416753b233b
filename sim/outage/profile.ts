/**
 * What one seed decides about a run of the outage profile: a cluster of the cluster profile whose acknowledgements come from the page cache, as Kafka's do, and how
 * often its power goes.
 *
 * The fault model. The power of all nodes goes at once, at any event, and sometimes again before they are whole. What was not synced is gone, there or torn. Nothing else
 * goes wrong, and all nodes come back within seconds.
 *
 * What must hold then: the cluster is whole again within two minutes, without anybody's help. Each partition has lost at most a tail, and nothing of what the disk of its
 * last leader still has. Offsets, values and sequences are right, and replicas are the same byte by byte.
 */
import { drawCluster } from '../cluster/profile.ts'
import type { ClusterProfile } from '../cluster/profile.ts'
import { World } from '../index.ts'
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
