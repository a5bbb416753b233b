import type { Mutant } from '../mutant.ts'

export const readFailsDuringSwap: Mutant = {
  name: 'read-fails-during-swap',
  title:
    'A reader, such as a loading coordinator, fails when compaction swaps the segment under it',
  source: 'KAFKA-19862',
  profile: 'compaction',
  complaint: /is no longer part of a log/,
  seeds: 100,
  patches: [
    {
      file: 'src/storage/log/partition-log.ts',
      find: 'runningSwap !== null && offset < runningSwap.offsetEnd',
      replace: 'false',
    },
  ],
}
