import { MetricRegistry, nodeClock } from '#foundation/io'
import type { ServedNode } from './route.ts'

/** A ready node without partitions that is no broker. Replace the parts that a test is about. */
export function servedNode(parts: Partial<ServedNode> = {}): ServedNode {
  const missing = (): never => {
    throw new Error('The test gave the node no such part')
  }
  return {
    clusterId: 'c',
    nodeId: 4,
    clock: nodeClock,
    metrics: new MetricRegistry(),
    logs: null as never,
    rules: { access: 'full', boundHost: '127.0.0.1', ownNames: [] },
    image: missing,
    isMetadataCurrent: () => true,
    brokerEpoch: () => null,
    partitions: () => null,
    sharePartitions: () => [],
    archiverReport: async () => null,
    certificates: () => [],
    saturation: () => [],
    advertised: [],
    refusedWrites: () => [],
    events: () => [],
    whyNotReady: () => null,
    whyNoBroker: () => 'no broker',
    history: missing,
    console: missing,
    ...parts,
  }
}
