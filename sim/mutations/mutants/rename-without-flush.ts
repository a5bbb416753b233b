import type { Mutant } from '../mutant.ts'
import { losesPower } from '../needs.ts'

export const renameWithoutFlush: Mutant = {
  name: 'rename-without-flush',
  title: 'A checkpoint is renamed into place before its content is flushed',
  source: 'ALICE (OSDI 2014)',
  profile: 'storage',
  needs: losesPower,
  complaint: /^undeleted:/,
  seeds: 60,
  patches: [
    {
      file: 'src/foundation/io/async-disk.ts',
      find: '{ sync: true }',
      replace: '{ sync: false }',
    },
  ],
}
