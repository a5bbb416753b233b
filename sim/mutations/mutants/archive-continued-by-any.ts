import type { Mutant } from '../mutant.ts'
import { hasOneNode } from '../needs.ts'

export const archiveContinuedByAny: Mutant = {
  name: 'archive-continued-by-any',
  title: 'A cluster continues the archive with its id, whatever history that holds',
  source: 'litestream #781; Highwater at commit bd6eeabc',
  profile: 'backup',
  needs: (profile) => hasOneNode(profile) && profile.accidents[0] === 'wipe',
  complaint: /^replaced history:/,
  seeds: 5,
  patches: [
    {
      file: 'src/storage/archive/archiver/line-finder.ts',
      find: 'if (!hasPoints) return',
      replace: 'if (true) return',
    },
  ],
}
