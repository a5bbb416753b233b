/**
 * What one seed decides about a run of the compaction profile. It runs the storage engine of one
 * or two replicas without the rest of a node, so a seed has dozens of rounds and is still cheap.
 *
 * The fault model. A replica may be killed or lose power inside any disk call, also during its
 * recovery. Its disk may be full. A follower may be away for longer than `delete.retention.ms`, and
 * may hold records that are never committed. Bits may rot. The leader changes.
 *
 * What must hold is in history.ts.
 */
import { World } from '#foundation/simulated'
import { LOG_CONFIG_DEFAULTS } from '#storage/log'
import type { CleanerSettings, LogConfig } from '#storage/log'
import type { ProfileBounds } from '../seeds.ts'

export interface CompactionProfile {
  readonly seed: number
  readonly replicas: number
  readonly keys: number
  readonly config: LogConfig
  readonly cleaner: CleanerSettings
  readonly journalBytes: number
  readonly operations: number
  readonly faults: number
}

export function drawCompaction(seed: number, bounds: ProfileBounds = {}): CompactionProfile {
  const prng = new World({ seed }).prng('compaction profile')
  return {
    seed,
    replicas: prng.pick([1, 2, 2]),
    keys: prng.pick([4, 12, 40]),
    config: {
      ...LOG_CONFIG_DEFAULTS,
      cleanupCompact: true,
      cleanupDelete: false,
      segmentBytes: prng.pick([400, 1_000, 3_000]),
      indexIntervalBytes: prng.pick([0, 300]),
      deleteRetentionMs: prng.pick([0, 500, 3_000]),
      minCleanableDirtyRatio: 0,
      fileDeleteDelayMs: 0,
    },
    cleaner: {
      threads: 1,
      backoffMs: prng.pick([100, 700]),
      bytesPerSecond: prng.pick([30_000, Infinity]),
      ioBufferBytes: 0,
      // The smaller map holds nine keys.
      dedupeBufferBytes: prng.pick([320, 10_000]),
      dedupeBufferLoadFactor: 0.9,
    },
    journalBytes: prng.pick([0, 64 * 1024]),
    operations: Math.min(prng.int(20, 60), bounds.operationsMax ?? Infinity),
    faults: Math.min(prng.int(0, 12), bounds.faultsMax ?? Infinity),
  }
}
