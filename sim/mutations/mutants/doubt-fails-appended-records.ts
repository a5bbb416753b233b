import type { Mutant } from '../mutant.ts'

export const doubtFailsAppendedRecords: Mutant = {
  name: 'doubt-fails-appended-records',
  title: 'A leader that only suspects that it was replaced fails records which it then commits',
  source: 'Highwater at 9c565f0',
  profile: 'slow',
  needs: ({ story }) => story === 'pauses',
  complaint: /^repeated:/,
  seeds: 10,
  patches: [
    {
      file: 'src/broker/replication/leader/follower-monitor.ts',
      find: '    leader.proposeIsrChange(\n',
      replace: `    if (lease.isExpired) replica.failWaiters('leadershipLost')
    leader.proposeIsrChange(\n`,
    },
  ],
}
