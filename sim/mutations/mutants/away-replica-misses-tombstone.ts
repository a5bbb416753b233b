import type { Mutant } from '../mutant.ts'

export const awayReplicaMissesTombstone: Mutant = {
  name: 'away-replica-misses-tombstone',
  title:
    'Tombstones and markers are removed while a replica is away, which then keeps deleted values',
  source: 'Redpanda docs #1551',
  profile: 'compaction',
  complaint: /^compaction: key/,
  seeds: 20,
  patches: [
    {
      file: 'src/storage/log/compaction/cleaner.ts',
      find: 'isFullyReplicated: isFullyReplicated(topic, partition)',
      replace: 'isFullyReplicated: true',
    },
  ],
}
