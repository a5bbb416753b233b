import type { Mutant } from '../mutant.ts'
import { hasOneNode, usesTv2 } from '../needs.ts'

export const lateMarkerEndsTheNext: Mutant = {
  name: 'late-marker-ends-the-next',
  title: 'A delayed copy of a marker ends the next transaction',
  source: 'KIP-1228',
  profile: 'transactions',
  needs: (run) => hasOneNode(run) && usesTv2(run),
  complaint: /^uncommitted read:/,
  seeds: 30,
  patches: [
    {
      file: 'src/broker/partition-leader/transactions/marker-writer.ts',
      find: 'if (isLateCopy(found, marker))',
      replace: 'if (false)',
    },
  ],
}
