import type { Mutant } from '../mutant.ts'

export const emptiedLogEnd: Mutant = {
  name: 'emptied-log-end',
  title: 'The last batch of a round is removed, so readers never reach the log end',
  source: 'KAFKA-9065, KAFKA-17076',
  profile: 'compaction',
  complaint: /^read:/,
  seeds: 100,
  patches: [
    {
      file: 'src/storage/log/compaction/round.ts',
      find: 'remainingBytes === 0',
      replace: 'false',
    },
  ],
}
