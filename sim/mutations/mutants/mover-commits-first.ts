import type { Mutant } from '../mutant.ts'

export const moverCommitsFirst: Mutant = {
  name: 'mover-commits-first',
  title: 'The offset of delayed jobs is committed before their copies are acknowledged',
  source: 'the design of the job queue',
  profile: 'queue',
  needs: ({ faults, nodes }) => faults >= 6 && nodes.length > 1,
  complaint: /^lost job:/,
  seeds: 100,
  patches: [
    {
      file: 'src/libraries/queue/worker/delay-mover.ts',
      find: 'await Promise.all(writes)',
      replace: 'void Promise.allSettled(writes)',
    },
  ],
}
