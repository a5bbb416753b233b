/**
 * What a seed decides in the registry profile. No broker flushes by default, so all durability
 * comes from the settings that the registry gives its topic.
 *
 * Faults. Those of the cluster profile, except lost and rotting disks, and those of
 * `cluster/leader-faults.ts`, which strike the leader of `_schemas`.
 *
 * Checks. `history.ts` has those of a subject, `ids.ts` those of the ids, and `run.ts` those of progress.
 */
import { World } from '#foundation/simulated'
import { describeCluster, drawOfSize, FAULT_KINDS, POWER_FAULT_KINDS } from '../cluster/profile.ts'
import type { ClusterProfile } from '../cluster/profile.ts'
import type { ProfileBounds } from '../seeds.ts'

/** `delete.retention.ms` */
export const TOMBSTONE_MS = 1_000
export const SEGMENT_MS = 300

const COMPACTION = {
  'log.roll.ms': String(SEGMENT_MS),
  'log.cleaner.backoff.ms': '200',
  'log.cleaner.min.cleanable.ratio': '0.01',
  'log.cleaner.delete.retention.ms': String(TOMBSTONE_MS),
  'log.cleaner.dedupe.buffer.size': '2097152',
}

export interface RegistryProfile extends ClusterProfile {
  /** The nodes on which the registry is on. */
  readonly registryIds: readonly number[]
  readonly subjectCount: number
  readonly compacts: boolean
  /** How many clients of one node write without a pause, once the faults have ended. */
  readonly busyClients: number
}

export function drawRegistry(seed: number, bounds: ProfileBounds = {}): RegistryProfile {
  const prng = new World({ seed }).prng('registry profile')
  const cluster = drawOfSize(seed, prng.pick([1, 2, 3, 3, 3, 3, 4]))
  const ids = cluster.nodes.map(({ id }) => id)
  const offId = ids.length > 2 && prng.chance(0.4) ? prng.pick(ids) : null
  const compacts = prng.chance(0.7)
  const hasOneReplica = prng.chance(0.2)
  const propertiesOf = (id: number) => ({
    ...(compacts && COMPACTION),
    ...(hasOneReplica && { 'offsets.topic.replication.factor': '1' }),
    'log.flush.before.ack': 'false',
    'schema.registry.listener': id === offId ? '' : '127.0.0.1:8081',
  })
  const faults = prng.chance(0.1) ? 0 : prng.int(2, 10)
  const gapMs = prng.pick([400, 2_000, 4_000])
  const clients = prng.int(3, 6)
  const operations = prng.int(100, 300)
  const possible = [...FAULT_KINDS, ...POWER_FAULT_KINDS].filter((kind) => kind !== 'wipe')
  return {
    ...cluster,
    seed,
    nodes: cluster.nodes.map((node) => ({
      ...node,
      properties: new Map([...node.properties, ...Object.entries(propertiesOf(node.id))]),
    })),
    flushBeforeAck: false,
    deletesTopics: false,
    preallocates: false,
    clients,
    // Spreads the operations over the whole time of the faults.
    thinkMs: (2 * gapMs * (faults + 1) * clients) / operations,
    operations: Math.min(operations, bounds.operationsMax ?? Infinity),
    faultKinds: possible.filter((kind) => prng.chance(kind.startsWith('powerCut') ? 0.5 : 0.2)),
    faults: Math.min(faults, bounds.faultsMax ?? Infinity),
    faultGapMs: [0.1 * gapMs, 1.9 * gapMs],
    registryIds: ids.filter((id) => id !== offId),
    subjectCount: prng.int(1, 4),
    compacts,
    busyClients: prng.pick([1, 3]),
  }
}

export function describeRegistry(profile: RegistryProfile): string {
  const { registryIds, subjectCount, busyClients } = profile
  return `registries=${registryIds.join()} subjects=${subjectCount} busy=${busyClients} ${describeCluster(profile)}`
}
