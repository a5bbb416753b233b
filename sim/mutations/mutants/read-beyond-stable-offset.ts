import type { Mutant } from '../mutant.ts'
import { hasOneNode } from '../needs.ts'

export const readBeyondStableOffset: Mutant = {
  name: 'read-beyond-stable-offset',
  title: 'A read_committed fetch returns records of an open transaction',
  source: 'KAFKA-9807',
  profile: 'transactions',
  needs: hasOneNode,
  complaint: /^uncommitted read:/,
  seeds: 30,
  patches: [
    {
      file: 'src/broker/replication/partition.ts',
      find: 'spec.readCommitted ? this.lastStableOffset : this.highWatermark',
      replace: 'this.highWatermark',
    },
  ],
}
