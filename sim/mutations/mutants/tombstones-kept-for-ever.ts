import type { Mutant } from '../mutant.ts'

export const tombstonesKeptForEver: Mutant = {
  name: 'tombstones-kept-for-ever',
  title: 'Only new records make a log due, so an idle log never loses its tombstones',
  source: 'KAFKA-8522',
  profile: 'compaction',
  complaint: /^not compacted: the record/,
  seeds: 100,
  patches: [
    {
      file: 'src/storage/log/compaction/plan.ts',
      find: ' || hasExpiredTombstones',
      replace: '',
    },
  ],
}
