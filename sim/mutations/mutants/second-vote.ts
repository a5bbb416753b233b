import type { Mutant } from '../mutant.ts'

export const secondVote: Mutant = {
  name: 'second-vote',
  title: 'A voter votes twice in an epoch: for whoever asks last',
  source: 'Raft 5.2',
  profile: 'quorum',
  complaint: /^one vote per epoch:/,
  seeds: 60,
  patches: [
    {
      file: 'src/broker/quorum/core/election.ts',
      find: 'if (votedFor !== null) return votedFor.id === candidate.id && sameDirectory(votedFor, candidate)',
      replace: 'if (votedFor !== null && votedFor.id === candidate.id) return true',
    },
  ],
}
