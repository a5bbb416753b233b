import type { Mutant } from '../mutant.ts'

export const sameIdAnotherDisk: Mutant = {
  name: 'same-id-another-disk',
  title: 'A voter that lost its disk answers as if it were who it was',
  source: 'KIP-853, KAFKA-14139',
  profile: 'quorum',
  needs: (run) => run.wipes,
  complaint: /^(leader completeness:|committed: \d+ is on \d+ of \d+ disks)/,
  seeds: 200,
  patches: [
    {
      file: 'src/broker/quorum/core/election.ts',
      find: 'voter === null || (voter.id === self.id && sameDirectory(voter, self))',
      replace: 'voter === null || voter.id === self.id',
    },
    {
      file: 'src/broker/quorum/core/leader.ts',
      find: 'voter !== undefined && isVoter([voter], key) ? replicaName(voter)',
      replace: 'voter !== undefined ? replicaName(voter)',
    },
  ],
}
