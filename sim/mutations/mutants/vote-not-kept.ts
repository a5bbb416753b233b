import type { Mutant } from '../mutant.ts'

export const voteNotKept: Mutant = {
  name: 'vote-not-kept',
  title:
    'A vote is given before it is on disk: after a restart the node votes again in the same epoch',
  source: 'Raft 5.2',
  profile: 'quorum',
  needs: (run) => run.nodes.length >= 3 && run.crashAfterVoteChance === 0.3,
  complaint: /An election is stored before it is told/,
  seeds: 400,
  patches: [
    {
      file: 'src/broker/quorum/core/election.ts',
      find: `    context.set({ votedFor: request.candidate })
    context.persist()`,
      replace: '    context.set({ votedFor: request.candidate })',
    },
  ],
}
