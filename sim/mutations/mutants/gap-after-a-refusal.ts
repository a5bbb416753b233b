import type { Mutant } from '../mutant.ts'
import { hasMany, hasOneNode } from '../needs.ts'

export const gapAfterARefusal: Mutant = {
  name: 'gap-after-a-refusal',
  title: 'A leader with a full disk refuses one batch, and reports a gap to the next',
  source: 'Highwater at 2f6ef72',
  profile: 'transactions',
  needs: (run) => hasOneNode(run) && hasMany(run, 'noSpace'),
  complaint: /answered with OUT_OF_ORDER_SEQUENCE_NUMBER/,
  seeds: 30,
  patches: [
    {
      file: 'src/broker/replication/leader/refused-batches.ts',
      find: 'return isGap && isAfterRefusedBatch ? retriableRefusal(partition, header) : outcome',
      replace: 'return outcome',
    },
  ],
}
