import type { Mutant } from '../mutant.ts'
import { losesPower } from '../needs.ts'

export const indexOutlivesItsLog: Mutant = {
  name: 'index-outlives-its-log',
  title: 'After a crash the index is kept as it is found, above the recovery point too',
  source: 'etcd #13766, #17780: two stores, one crash',
  profile: 'storage',
  needs: (run) => run.flush.kind === 'pageCache' && losesPower(run),
  complaint: /a recovered segment claims only bytes that its file has/,
  seeds: 1000,
  patches: [
    {
      file: 'src/storage/log/recovery/recovery.ts',
      find: 'segment.indexes.reset()\n      yield* segment.truncateIndexesTo(segment.baseOffset, OFF_EVENT_LOOP)',
      replace: 'yield* segment.truncateIndexesTo(Number.MAX_SAFE_INTEGER, OFF_EVENT_LOOP)',
    },
  ],
}
