import type { Mutant } from '../mutant.ts'

export const pipeliningPassesTheBudget: Mutant = {
  name: 'pipelining-passes-the-budget',
  title:
    'A Produce request behind another one needs no memory, so the leader runs ahead of its followers',
  source: 'Highwater at commit 9c565f05',
  profile: 'overload',
  needs: ({ loads, factor }) => loads.has('producers') && factor === 10,
  complaint: /^(ahead|memory):/,
  seeds: 5,
  patches: [
    {
      file: 'src/broker/server/admission/request-memory.ts',
      find: 'if (isPipelined && !pool.canGrantWithoutBorrowing(costBytes)) return false',
      replace: 'if (isPipelined) return true',
    },
  ],
}
