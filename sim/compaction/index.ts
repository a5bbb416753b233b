import type { Simulation } from '../seeds.ts'
import { drawCompaction } from './profile.ts'
import type { CompactionProfile } from './profile.ts'
import { runCompaction } from './run.ts'

/** Replicas of one compacted log, with transactions, tombstones and faults. */
export const compaction: Simulation<CompactionProfile> = {
  name: 'compaction',
  draw: drawCompaction,
  describe: (profile) => JSON.stringify(profile),
  run: runCompaction,
}
