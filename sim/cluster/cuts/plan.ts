/** What a seed decides whose power cuts are aimed at the steps of operations. */
import { World } from '#foundation/simulated'
import type { ProfileBounds } from '../../seeds.ts'
import { drawOfSize, withDefaultTimeouts } from '../profile.ts'
import type { ClusterProfile, NodePlan } from '../profile.ts'
import { withRacks } from '../racks.ts'

/** Four or five nodes. Each of its `faults` is a round of operations with a power cut. */
export function drawCuts(seed: number, bounds: ProfileBounds = {}): ClusterProfile {
  const prng = new World({ seed }).prng('cuts profile')
  const cluster = drawOfSize(seed, prng.pick([4, 4, 5]))
  return withRacks({
    ...cluster,
    seed,
    nodes: withDefaultSettings(cluster.nodes),
    aimsCuts: true,
    flushBeforeAck: false,
    deletesTopics: true,
    preallocates: false,
    network: {},
    operations: 0,
    faultKinds: ['powerCutAll'],
    faults: Math.min(prng.int(3, 5), bounds.faultsMax ?? Infinity),
  })
}

/** The same nodes, which set no timeout and leave it to each topic whether it flushes. */
export function withDefaultSettings(nodes: readonly NodePlan[]): NodePlan[] {
  return withDefaultTimeouts(nodes).map((node) => ({
    ...node,
    properties: new Map([...node.properties].filter(([key]) => key !== 'log.flush.before.ack')),
  }))
}
