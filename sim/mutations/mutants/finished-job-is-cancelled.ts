import type { Mutant } from '../mutant.ts'

export const finishedJobIsCancelled: Mutant = {
  name: 'finished-job-is-cancelled',
  title:
    'A job that has finished ahead of an older one is taken for waiting, and `cancel` says true',
  source: 'Highwater',
  profile: 'queue',
  needs: ({ nodes, queue }) => queue.hasLongJob === true && nodes.length === 1,
  complaint: /^cancel: it says true/,
  seeds: 20,
  patches: [
    {
      file: 'src/libraries/queue/admin/acquired-ends.ts',
      find: 'if (unproven().length === 0) return []',
      replace: 'return []',
    },
  ],
}
