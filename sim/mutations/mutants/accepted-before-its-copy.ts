import type { Mutant } from '../mutant.ts'

export const acceptedBeforeItsCopy: Mutant = {
  name: 'accepted-before-its-copy',
  title: 'A worker accepts a failed job before its copy is acknowledged',
  source: 'the design of the job queue',
  profile: 'queue',
  needs: ({ faults, queue }) =>
    faults >= 4 && queue.oddKinds.includes('doomed') && queue.mishapKinds.includes('killAtAnswer'),
  complaint: /^lost job:/,
  seeds: 50,
  patches: [
    {
      file: 'src/libraries/queue/worker/write-check.ts',
      find: 'await write()',
      replace: 'void write().catch(() => {})',
    },
  ],
}
