/**
 * The racks of a seed's nodes, and what docs/concepts/durability.md promises for them. This shares
 * no code with the nodes' rule.
 */
import type { TopicPartition } from '#foundation/base'
import { World } from '#foundation/simulated'
import type { MetadataImage } from '#kafka/metadata'
import type { ClusterProfile, RackLayout } from './profile.ts'

/** The rack of each node, by its id. Node 1 is the only one that every cluster has. */
const LAYOUTS: Record<RackLayout, (id: number) => string | null> = {
  none: () => null,
  some: (id) => (id === 1 ? null : `rack${id}`),
  two: (id) => `rack${id % 2}`,
  three: (id) => `rack${id % 3}`,
  own: (id) => `rack${id}`,
}

/** Half have their own racks, because only a cluster that flushes in part can tear. */
const DRAWN: readonly RackLayout[] = [
  'none',
  'none',
  'some',
  'two',
  'three',
  'own',
  'own',
  'own',
  'own',
  'own',
]

/**
 * Draws the racks, with a generator of their own. Where they promise the flushes that the profile's
 * faults need, or it needs none, the nodes leave `log.flush.before.ack` at its default.
 */
export function withRacks(profile: ClusterProfile): ClusterProfile {
  const prng = new World({ seed: profile.seed }).prng('racks')
  const racks = prng.pick(DRAWN)
  const names = profile.nodes.map(({ id }) => LAYOUTS[racks](id))
  const isAuto = profile.flushBeforeAck !== areEnough(names)
  // Without a setting, three replicas need two in sync, and fewer need one.
  const isUsualMinIsr = profile.minInsyncReplicas === (profile.replicationFactor >= 3 ? 2 : 1)
  const setsMinIsr = !isUsualMinIsr || prng.chance(0.7)
  const nodes = profile.nodes.map((node) => {
    const properties = withRack(node.properties, LAYOUTS[racks](node.id))
    if (isAuto) properties.delete('log.flush.before.ack')
    if (!setsMinIsr) properties.delete('min.insync.replicas')
    return { ...node, properties }
  })
  return { ...profile, nodes, racks }
}

export function withRack(
  properties: ReadonlyMap<string, string>,
  rack: string | null,
): Map<string, string> {
  const others = new Map([...properties].filter(([key]) => key !== 'broker.rack'))
  return rack === null ? others : others.set('broker.rack', rack)
}

/**
 * Whether a partition flushes before it acknowledges, on nodes that do not set
 * `log.flush.before.ack`.
 *
 * @param nodesMinIsr `min.insync.replicas` in the nodes' files
 */
export function promisesFlush(
  image: MetadataImage,
  { topic, partition }: TopicPartition,
  nodesMinIsr: string | undefined,
): boolean {
  const own = image.configs.ofTopic(topic)
  if (own.get('flush.before.ack') === 'true' || own.get('flush.messages') === '1') return true
  const state = image.topics.byName(topic)?.partitions[partition]
  if (state === undefined) return false
  if (!areEnough(Array.from(image.cluster.brokers.values(), ({ rack }) => rack))) return true
  // A reassignment may complete or be cancelled at any time.
  return [state.addingReplicas, state.removingReplicas].some((others) => {
    const replicas = state.replicas.filter((id) => !others.includes(id))
    if (topic === '__consumer_offsets') return replicas.length === 1
    const wanted = Number(
      own.get('min.insync.replicas') ?? nodesMinIsr ?? (replicas.length < 3 ? 1 : 2),
    )
    const racks = replicas.map((id) => image.cluster.broker(id)?.rack)
    const most = Math.max(...racks.map((rack) => racks.filter((it) => it === rack).length))
    return most >= wanted || most === replicas.length
  })
}

function areEnough(racks: readonly (string | null)[]): boolean {
  return racks.every((rack) => rack !== null) && new Set(racks).size >= 3
}
