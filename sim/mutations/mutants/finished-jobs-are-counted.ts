import type { Mutant } from '../mutant.ts'

export const finishedJobsAreCounted: Mutant = {
  name: 'finished-jobs-are-counted',
  title: 'After `cancelAll` beside a long job, `counts` has the jobs that have finished behind it',
  source: 'Highwater',
  profile: 'queue',
  needs: ({ nodes, queue }) => queue.hasLongJob === true && nodes.length === 1,
  complaint: /^counts:/,
  seeds: 10,
  patches: [
    {
      file: 'src/libraries/queue/admin/counts.ts',
      find: 'from, unfinishedCount } of all',
      replace: 'from, unfinishedFrom, to } of all',
    },
    {
      file: 'src/libraries/queue/admin/counts.ts',
      find: 'Math.max(0, unfinishedCount - markedCount)',
      replace: 'Math.max(0, to - unfinishedFrom - markedCount)',
    },
  ],
}
