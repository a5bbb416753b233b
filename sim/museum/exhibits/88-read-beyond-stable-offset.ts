import type { Exhibit } from '../exhibit.ts'

export const readBeyondStableOffset: Exhibit = {
  name: 'read-beyond-stable-offset',
  title: 'A read_committed fetch returns records of an open transaction',
  source: 'KAFKA-9807',
  profile: 'transactions',
  seeds: 30,
  patches: [
    {
      file: 'src/replication/partition.ts',
      find: 'spec.readCommitted ? this.lastStableOffset : this.highWatermark',
      replace: 'this.highWatermark',
    },
  ],
}
