import type { Mutant } from '../mutant.ts'
import { hasOneNode } from '../needs.ts'

export const epochsTakenForHistory: Mutant = {
  name: 'epochs-taken-for-history',
  title: 'A cluster that was rolled back continues its archive, because epochs and offsets fit',
  source: 'Highwater at commit bd6eeabc',
  profile: 'backup',
  needs: (profile) => hasOneNode(profile) && profile.accidents.join() === 'restart,rollback',
  complaint: /^replaced history:/,
  seeds: 30,
  patches: [
    {
      file: 'src/storage/archive/archiver/line-finder.ts',
      find: 'hasStamp(await this.#ancestry.stamps(), stamp)',
      replace: 'true',
    },
  ],
}
