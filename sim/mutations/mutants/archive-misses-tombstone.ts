import type { Mutant } from '../mutant.ts'
import { hasOneNode, strikesBackup } from '../needs.ts'

export const archiveMissesTombstone: Mutant = {
  name: 'archive-misses-tombstone',
  title: 'After an outage the archiver goes on where it was, although tombstones have expired',
  source: 'the design of the backup',
  profile: 'backup',
  needs: (profile) => hasOneNode(profile) && strikesBackup(profile, 'storeAway'),
  complaint: /^deleted key:/,
  seeds: 30,
  patches: [
    {
      file: 'src/storage/archive/archiver/rules.ts',
      find: 'return tombstoneMs !== null && nowMs - sinceMs >= tombstoneMs / 2',
      replace: 'return false',
    },
  ],
}
