import type { Mutant } from '../mutant.ts'

export const idBackedUpWithoutItsJob: Mutant = {
  name: 'id-backed-up-without-its-job',
  title:
    "A backup reads the ends of a queue's state and of its jobs in one step, so a point has an id without its job",
  source: 'Highwater',
  profile: 'queue',
  needs: ({ nodes, queue, faults }) =>
    queue.restores && nodes.length > 1 && queue.customIdChance > 0.5 && faults < 3,
  complaint: /^restored id:/,
  seeds: 20,
  patches: [
    {
      file: 'src/operations/backup/source/bounds.ts',
      find: '? QUEUE_STATES : OTHERS',
      replace: '? OTHERS : OTHERS',
    },
  ],
}
