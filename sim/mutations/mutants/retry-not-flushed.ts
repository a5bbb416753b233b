import type { Mutant } from '../mutant.ts'

export const retryNotFlushed: Mutant = {
  name: 'retry-not-flushed',
  title: 'The acceptance of a job is flushed, and its copy for a retry or a delay is not',
  source: 'Highwater',
  profile: 'queue',
  needs: ({ queue: { cuts, customIdChance } }) =>
    cuts?.hasBacklog === true && cuts.flushesProgress && !cuts.erases && customIdChance === 0,
  complaint: /^lost job:/,
  seeds: 20,
  patches: [
    {
      file: 'src/kafka/metadata/configs/flush-rules.ts',
      find: "{ reason: 'jobQueue', cause: queue }",
      replace: 'null',
    },
  ],
}
