import type { Mutant } from '../mutant.ts'

export const lostTailTakenForAGap: Mutant = {
  name: 'lost-tail-taken-for-a-gap',
  title:
    "A power cut takes the end of a segment, and recovery takes the hole for compaction's work",
  source: 'found here, by design review',
  profile: 'compaction',
  needs: (run) => run.replicas === 2 && run.faults >= 8,
  complaint: /^compaction: key|^aborted:/,
  seeds: 100,
  patches: [
    {
      file: 'src/storage/log/recovery/recovery.ts',
      find: 'return !isContiguous ||',
      replace: 'return true ||',
    },
    {
      file: 'src/storage/log/damage/end-gaps.ts',
      find: 'if (endGaps === null || !mayHaveGapsIn(log) ||',
      replace: 'if (true ||',
    },
  ],
}
