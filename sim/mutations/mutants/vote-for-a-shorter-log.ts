import type { Mutant } from '../mutant.ts'

export const voteForAShorterLog: Mutant = {
  name: 'vote-for-a-shorter-log',
  title: 'A vote is given to one whose log lacks what the voter has',
  source: 'Raft 5.4.1',
  profile: 'quorum',
  complaint: /^election restriction:/,
  seeds: 60,
  patches: [
    {
      file: 'src/broker/quorum/core/election.ts',
      find: 'return leader === null && isUpToDate',
      replace: 'return leader === null',
    },
  ],
}
