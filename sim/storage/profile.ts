/**
 * What a seed decides in the storage profile: the node's settings, the workload and the faults.
 *
 * Faults. The node is killed or loses power: between events, inside a disk call, or right after a
 * response. The disk then keeps, drops or tears unsynced data (see src/foundation/simulated/disk). Writes and
 * syncs fail, and the disk fills up or stalls. The node is paused, its wall clock jumps, and
 * connections are reset. Index files are damaged before a start, but no other stored bytes. The
 * file system may have the rules of macOS or Windows. Replicas may move between two log dirs.
 *
 * Checks. The node keeps the promise of its {@link FlushMode}, and reports no damaged journal.
 */
import type { Prng } from '#foundation/base'
import type { SimNetworkOptions } from '#foundation/simulated'
import { World } from '#foundation/simulated'
import type { VolumeOptions } from '#foundation/simulated'
import { drawFileSystem } from '../file-system.ts'
import { withJournal } from '../journal-size.ts'
import type { ProfileBounds } from '../seeds.ts'
import { compactionProperties } from './compacting.ts'

/**
 * - beforeAck: no acknowledged record is ever lost.
 * - messages: a power cut loses fewer than `count` acknowledged records at a partition's end.
 * - interval, pageCache: a power cut may lose any records written since the last clean stop.
 */
export type FlushMode =
  | { readonly kind: 'beforeAck'; readonly explicit: boolean }
  | { readonly kind: 'messages'; readonly count: number }
  | { readonly kind: 'interval'; readonly intervalMs: number }
  | { readonly kind: 'pageCache' }

export const FAULT_KINDS = [
  'kill',
  'killInCall',
  'powerCut',
  'powerCutInCall',
  'powerCutAtAnswer',
  'cleanRestart',
  'writeError',
  'syncError',
  'noSpace',
  'slowDisk',
  'cutConnections',
  'clockJump',
  'pause',
] as const
export type FaultKind = (typeof FAULT_KINDS)[number] | 'badIndexes'

export interface Profile {
  readonly seed: number
  readonly flush: FlushMode
  readonly logDirs: readonly string[]
  readonly properties: ReadonlyMap<string, string>
  /** All topics are compacted. Each key keeps its newest record, at its offset. */
  readonly compacts: boolean
  /** All topics have `preallocate=true`. */
  readonly preallocates: boolean
  /** There is one topic, with large batches and segments (large-commits.ts). */
  readonly hasLargeCommits: boolean
  /** The producers count their timestamps in seconds. */
  readonly hasOldTimestamps: boolean
  /** The longest pause between two requests to move a replica. Null: none moves (mover.ts). */
  readonly moveGapMs: number | null
  readonly network: SimNetworkOptions
  readonly disk: VolumeOptions
  readonly clients: number
  /** The longest pause between two operations of a client. */
  readonly thinkMs: number
  /** Operations of all clients together. */
  readonly operations: number
  /** Empty for a run without faults. */
  readonly faultKinds: readonly FaultKind[]
  readonly faults: number
  readonly faultGapMs: readonly [number, number]
}

export function drawProfile(seed: number, bounds: ProfileBounds = {}): Profile {
  const world = new World({ seed })
  const prng = world.prng('profile')
  const flush = drawFlush(prng)
  const logDirs = prng.chance(0.3) ? ['/data/a', '/data/b'] : ['/data/a']
  const calm = prng.chance(0.1)
  const kinds: FaultKind[] = calm ? [] : FAULT_KINDS.filter(() => prng.chance(0.45))
  // This uses its own generator, so that the other choices do not depend on it.
  if (!calm && world.prng('bad indexes').chance(0.15)) kinds.push('badIndexes')
  const compaction = compactionProperties(seed)
  const compacts = compaction.length > 0
  // The cleaner's work takes the place of some operations, so that all seeds cost about the same.
  const operations = Math.round(prng.int(50, 500) * (compacts ? 0.65 : 1))
  const faults = kinds.length === 0 ? 0 : prng.int(2, 30)
  return {
    seed,
    flush,
    logDirs,
    properties: withJournal(
      seed,
      new Map([...drawProperties(prng, flush, logDirs), ...compaction]),
    ),
    compacts,
    preallocates: world.prng('preallocation').chance(0.25),
    hasLargeCommits: false,
    hasOldTimestamps: world.prng('timestamps').chance(0.15),
    moveGapMs: null,
    network: {
      splitChance: prng.pick([0, 0.2, 0.8]),
      cutChance: calm ? 0 : prng.pick([0, 0, 0.002, 0.01]),
      stallChance: calm ? 0 : prng.pick([0, 0.01]),
    },
    disk: {
      syncMs: prng.pick([[0.1, 3] as const, [0.1, 3] as const, [1, 40] as const]),
      ...drawFileSystem(world),
    },
    clients: prng.int(1, 5),
    thinkMs: prng.pick([3, 20, 80]),
    operations: Math.min(operations, bounds.operationsMax ?? Infinity),
    faultKinds: kinds,
    faults: Math.min(faults, bounds.faultsMax ?? Infinity),
    faultGapMs: prng.pick([[5, 60] as const, [30, 400] as const, [300, 2_000] as const]),
  }
}

export function describeProfile(profile: Profile): string {
  const { flush, logDirs, clients, operations, faults, faultKinds, properties } = profile
  const settings = [...properties].map(([key, value]) => `${key}=${value}`).join(' ')
  return `flush=${JSON.stringify(flush)} dirs=${logDirs.length} moveGapMs=${profile.moveGapMs} preallocate=${profile.preallocates} largeCommits=${profile.hasLargeCommits} oldTimestamps=${profile.hasOldTimestamps} clients=${clients} operations=${operations} faults=${faults} (${faultKinds.join(' ')}) network=${JSON.stringify(profile.network)} disk=${JSON.stringify(profile.disk)} ${settings}`
}

function drawFlush(prng: Prng): FlushMode {
  const kind = prng.pick(['beforeAck', 'beforeAck', 'messages', 'interval', 'pageCache'] as const)
  switch (kind) {
    case 'beforeAck':
      return { kind, explicit: prng.chance(0.5) }
    case 'messages':
      return { kind, count: prng.pick([1, 2, 7, 30]) }
    case 'interval':
      return { kind, intervalMs: prng.pick([100, 1_000]) }
    case 'pageCache':
      return { kind }
  }
}

function drawProperties(
  prng: Prng,
  flush: FlushMode,
  logDirs: readonly string[],
): ReadonlyMap<string, string> {
  const properties = new Map<string, string>([
    ['log.dirs', logDirs.join(',')],
    ['listeners', 'PLAINTEXT://:9092'],
    ['advertised.listeners', 'PLAINTEXT://node:9092'],
    ['http.listener', ''],
    ['offsets.topic.num.partitions', '2'],
    ['auto.create.topics.enable', 'false'],
    ['log.retention.check.interval.ms', String(prng.pick([500, 5_000, 300_000]))],
    ['log.segment.delete.delay.ms', String(prng.pick([0, 200, 60_000]))],
  ])
  if (flush.kind === 'beforeAck') {
    if (flush.explicit) properties.set('log.flush.before.ack', 'true')
    return properties
  }
  properties.set('log.flush.before.ack', 'false')
  if (flush.kind === 'messages') properties.set('log.flush.interval.messages', String(flush.count))
  if (flush.kind === 'interval') properties.set('log.flush.interval.ms', String(flush.intervalMs))
  return properties
}
