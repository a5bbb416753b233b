import type { Mutant } from '../mutant.ts'

export const oldEpochCommittedByCount: Mutant = {
  name: 'old-epoch-committed-by-count',
  title: 'A metadata leader commits records of older epochs because a majority has them',
  source: 'Raft 5.4.2, KAFKA-12619',
  profile: 'quorum',
  needs: ({ nodes, chaosMs }) => nodes[0]?.bootstrap.length === 3 && chaosMs > 7_500,
  complaint: /^leader completeness:/,
  seeds: 500,
  patches: [
    {
      file: 'src/broker/quorum/core/leader.ts',
      find: 'if (reached <= role.epochStart || reached <= known) return',
      replace: 'if (reached <= known) return',
    },
  ],
}
