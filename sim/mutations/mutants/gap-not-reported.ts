import type { Mutant } from '../mutant.ts'
import { hasOneNode, strikesBackup } from '../needs.ts'

export const gapNotReported: Mutant = {
  name: 'gap-not-reported',
  title: 'Records expire before they are archived, and no point says so',
  source: 'the design of the backup',
  profile: 'backup',
  needs: (profile) => hasOneNode(profile) && strikesBackup(profile, 'storeAway'),
  complaint: /^hidden gap:/,
  seeds: 10,
  patches: [
    {
      file: 'src/storage/archive/archiver/mirror.ts',
      find: 'this.#closedGaps, found, keptSinceMs)',
      replace: 'this.#closedGaps, [], keptSinceMs)',
    },
  ],
}
