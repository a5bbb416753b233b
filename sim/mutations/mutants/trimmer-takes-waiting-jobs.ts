import type { Mutant } from '../mutant.ts'

export const trimmerTakesWaitingJobs: Mutant = {
  name: 'trimmer-takes-waiting-jobs',
  title: "The trimmer deletes up to a log's end, and not up to its group's offset",
  source: 'the design of the job queue',
  profile: 'queue',
  needs: ({ nodes, queue }) => nodes.length === 1 && queue.workers.every((slots) => slots === 1),
  complaint: /^lost job:/,
  seeds: 20,
  patches: [
    {
      file: 'src/libraries/queue/worker/trimmer.ts',
      find: 'await deleteRecords(client, deletions)',
      replace: 'await deleteRecords(client, deletions.map((cut) => ({ ...cut, newStart: -1 })))',
    },
  ],
}
