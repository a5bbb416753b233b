/**
 * What a seed decides in the backup profile.
 *
 * Faults. Those of the cluster profile, except lost disks, rotting disks and large jumps of a clock.
 * `store.ts` and `readings.ts` add the faults of the store and of the archiver, and `accidents.ts`
 * adds wiped, cloned and rolled-back disks and damaged objects.
 *
 * Checks. `checks.ts`, `audit.ts`, `restored.ts` and `lines.ts` list them.
 */
import type { Prng } from '#foundation/base'
import { World } from '#foundation/simulated'
import { describeCluster, drawOfSize, FAULT_KINDS, POWER_FAULT_KINDS } from '../cluster/profile.ts'
import type { ClusterProfile } from '../cluster/profile.ts'
import type { ProfileBounds } from '../seeds.ts'

/** The faults last for `operations` times this long. */
export const TICK_MS = 100
/** `retention.ms` of the topic that expires. */
export const EXPIRY_MS = 2_500
/** `delete.retention.ms` of all compacted topics. */
export const TOMBSTONE_MS = 2_000
export const STORE_URL = 's3://backups/cluster'

export const STORE_FAULT_KINDS = [
  'storeAway',
  'storeFails',
  'storeLosesAnswers',
  'storeSlow',
] as const
export const ARCHIVER_FAULT_KINDS = [
  'killArchiver',
  'pauseArchiver',
  'deposeArchiver',
  'deposeInReading',
  'stallReading',
] as const
export type BackupFaultKind =
  | (typeof STORE_FAULT_KINDS)[number]
  | (typeof ARCHIVER_FAULT_KINDS)[number]

/** What the next cluster with the original's id starts on. After a `restart` it has all that the last one had. */
export type Accident = 'wipe' | 'rollback' | 'clone' | 'restart'

export interface BackupProfile extends ClusterProfile {
  readonly backupFaultKinds: readonly BackupFaultKind[]
  /** The chance that an answer reaches the archiver late, which gives clients time between its steps. */
  readonly lateChance: number
  /** How far a node's wall clock may be off. */
  readonly skewMs: number
  readonly intervalMs: number
  /** Of the archive. */
  readonly retentionMs: number
  /** The archive's key, as hex. */
  readonly key: string | null
  readonly transactionVersion: 0 | 2
  /** The cleaner also works on the pipeline's output, and on the coordinators' topics. */
  readonly compactsAll: boolean
  /** The oldest point is restored during the faults, while the archive is being cleaned. */
  readonly restoresEarly: boolean
  /** A deleted topic is brought back during the faults. */
  readonly revivesTopic: boolean
  /** The compacted topic is erased after the faults. */
  readonly erases: boolean
  /** A replicated log refers to each batch of events, as a store does to what its outbox has published. */
  readonly hasStore: boolean
  /** They follow the end of the original cluster. */
  readonly accidents: readonly Accident[]
  /** What a restore at the very end meets: a damaged extent, or retention at work. */
  readonly lastRestore: 'damaged' | 'expiring' | null
}

export function drawBackup(seed: number, bounds: ProfileBounds = {}): BackupProfile {
  const prng = new World({ seed }).prng('backup profile')
  const nodeCount = prng.pick([1, 1, 1, 1, 1, 2, 3, 3, 3, 3])
  const cluster = drawOfSize(seed, nodeCount)
  const possible = cluster.flushBeforeAck ? [...FAULT_KINDS, ...POWER_FAULT_KINDS] : FAULT_KINDS
  const own = {
    backupFaultKinds: [...STORE_FAULT_KINDS, ...ARCHIVER_FAULT_KINDS].filter(() =>
      prng.chance(0.4),
    ),
    lateChance: prng.pick([0, 0.1, 0.3]),
    skewMs: prng.pick([0, 0, 0, 400]),
    intervalMs: prng.pick([600, 1_200, 2_000]),
    retentionMs: prng.pick([2_000, 6_000, -1]),
    key: prng.chance(0.3) ? prng.bytes(32).toString('hex') : null,
    transactionVersion: prng.pick([0, 2] as const),
    compactsAll: prng.chance(0.4),
    restoresEarly: prng.chance(0.4),
    revivesTopic: prng.chance(0.3),
  }
  const ticks = prng.int(80, 150)
  const faults = prng.int(1, 6)
  const gapMs = (ticks * TICK_MS) / (faults + 1)
  const properties = propertiesOf(own, prng)
  return {
    ...cluster,
    ...own,
    seed,
    erases: seed % 5 === 1,
    hasStore: nodeCount > 1 && seed % 2 === 0,
    accidents: drawAccidents(seed),
    lastRestore: ([null, 'damaged', 'expiring'] as const)[seed % 3] ?? null,
    nodes: cluster.nodes.map((node) => ({
      ...node,
      driftPpm: 0,
      properties: new Map([...node.properties, ...properties]),
    })),
    deletesTopics: true,
    preallocates: false,
    operations: Math.min(ticks, bounds.operationsMax ?? Infinity),
    faultKinds: possible.filter(
      (kind) => kind !== 'wipe' && kind !== 'clockJump' && prng.chance(0.2),
    ),
    faults: Math.min(faults, bounds.faultsMax ?? Infinity),
    faultGapMs: [Math.round(0.1 * gapMs), Math.round(1.9 * gapMs)],
  }
}

function drawAccidents(seed: number): Accident[] {
  const prng = new World({ seed }).prng('backup accidents')
  const kinds = ['wipe', 'rollback', 'rollback', 'clone', 'restart'] as const
  return Array.from({ length: prng.pick([0, 1, 2, 3]) }, () => prng.pick(kinds))
}

export function describeBackup(profile: BackupProfile): string {
  const { backupFaultKinds, lateChance, skewMs, transactionVersion, restoresEarly, revivesTopic } =
    profile
  const own = {
    backupFaultKinds,
    lateChance,
    skewMs,
    transactionVersion,
    restoresEarly,
    revivesTopic,
    erases: profile.erases,
    hasStore: profile.hasStore,
    accidents: profile.accidents,
    lastRestore: profile.lastRestore,
  }
  return `${JSON.stringify(own)} ${describeCluster(profile)}`
}

/** ACLs can be set, and refuse nothing. */
export const AUTHORIZER = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS',
}

function propertiesOf(
  own: Pick<BackupProfile, 'intervalMs' | 'retentionMs' | 'key' | 'compactsAll'>,
  prng: Prng,
): [string, string][] {
  return Object.entries({
    ...AUTHORIZER,
    'backup.url': STORE_URL,
    'backup.interval.ms': own.intervalMs,
    'backup.retention.ms': own.retentionMs,
    ...(own.key === null ? {} : { 'backup.encryption.key': own.key }),
    'log.retention.check.interval.ms': 1_000,
    'log.cleaner.backoff.ms': prng.pick([200, 1_000]),
    'log.cleaner.min.cleanable.ratio': 0.01,
    'log.cleaner.delete.retention.ms': TOMBSTONE_MS,
    'log.cleaner.dedupe.buffer.size': 2_097_152,
    ...(own.compactsAll ? { 'log.roll.ms': 2_000 } : {}),
  }).map(([key, value]) => [key, String(value)])
}

export function isStoreFault(kind: BackupFaultKind): kind is (typeof STORE_FAULT_KINDS)[number] {
  return STORE_FAULT_KINDS.some((one) => one === kind)
}
