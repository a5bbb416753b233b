import type { Mutant } from '../mutant.ts'
import { losesPower } from '../needs.ts'

export const tornTailServed: Mutant = {
  name: 'torn-tail-served',
  title: 'Recovery looks at headers alone: a batch whose body is torn stays',
  source: 'Kafka LogLoader, ALICE (OSDI 2014)',
  profile: 'storage',
  needs: (run) => run.flush.kind === 'pageCache' && losesPower(run),
  complaint: /^wrong bytes:|answered with CORRUPT_MESSAGE/,
  seeds: 250,
  patches: [
    {
      file: 'src/storage/log/recovery/recovery.ts',
      find: '{ verify: true, inPageCache: OFF_EVENT_LOOP }',
      replace: '{ verify: false, inPageCache: OFF_EVENT_LOOP }',
    },
  ],
}
