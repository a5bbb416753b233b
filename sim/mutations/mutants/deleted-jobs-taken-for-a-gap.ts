import type { Mutant } from '../mutant.ts'

export const deletedJobsTakenForAGap: Mutant = {
  name: 'deleted-jobs-taken-for-a-gap',
  title: 'The backup reports a gap for the finished jobs that a worker has deleted',
  source: 'Highwater',
  profile: 'queue',
  needs: ({ nodes, queue }) => nodes.length === 1 && queue.hasBackup && queue.restarts > 0,
  complaint: /^false alarm:/,
  seeds: 20,
  patches: [
    {
      file: 'src/storage/archive/archiver/followed-log.ts',
      find: 'const offsetEnd = Math.min(start, expiredEnd)',
      replace: 'const offsetEnd = start',
    },
  ],
}
