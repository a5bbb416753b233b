import type { Mutant } from '../mutant.ts'
import { hasMany, hasOneNode } from '../needs.ts'

export const snapshotLosesTransaction: Mutant = {
  name: 'snapshot-loses-transaction',
  title: 'A producer snapshot does not store the open transaction',
  source: 'Redpanda #30003',
  profile: 'transactions',
  needs: (run) => hasOneNode(run) && hasMany(run, 'cleanRestart'),
  complaint: /^uncommitted read:/,
  seeds: 100,
  patches: [
    {
      file: 'src/storage/log/producers/producer-snapshot.ts',
      find: 'writeInt64(bytes, entry.currentTxnFirstOffset, at + 38)',
      replace: 'writeInt64(bytes, -1, at + 38)',
    },
  ],
}
