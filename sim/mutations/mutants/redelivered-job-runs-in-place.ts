import type { Mutant } from '../mutant.ts'

export const redeliveredJobRunsInPlace: Mutant = {
  name: 'redelivered-job-runs-in-place',
  title: 'A job that crashes its worker runs at each delivery, until the broker gives it up',
  source: 'KIP-932, KIP-1191',
  profile: 'queue',
  needs: ({ nodes, queue }) => nodes.length === 1 && queue.crashingJobs > 0,
  complaint: /^needless letter:/,
  seeds: 10,
  patches: [
    {
      file: 'src/libraries/queue/worker/leader-session.ts',
      find: 'const { offset, deliveryCount, leaderEpoch, unreadable } = acquired',
      replace:
        'const { offset, deliveryCount, leaderEpoch, unreadable } = { ...acquired, deliveryCount: 1 }',
    },
  ],
}
