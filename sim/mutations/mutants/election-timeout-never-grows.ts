import type { Mutant } from '../mutant.ts'

export const electionTimeoutNeverGrows: Mutant = {
  name: 'election-timeout-never-grows',
  title: 'Busy voters give up each election before they have stored their votes',
  source: 'Highwater at 9c565f0',
  profile: 'slow',
  needs: ({ story }) => story === 'slow turns',
  complaint: /^no controller:/,
  seeds: 10,
  patches: [
    {
      file: 'src/broker/quorum/core/timeouts.ts',
      find: 'return Math.max(timeoutMultiplier, Math.min(2 ** (leaderlessEpochs - 1), FACTOR_MAX))',
      replace: 'return 1',
    },
  ],
}
