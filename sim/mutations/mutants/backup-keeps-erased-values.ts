import type { Mutant } from '../mutant.ts'

export const backupKeepsErasedValues: Mutant = {
  name: 'backup-keeps-erased-values',
  title:
    'The archiver copies only what is appended, so later points keep the values that an erasure has removed',
  source: 'Highwater',
  profile: 'backup',
  needs: ({ erases, nodes }) => erases && nodes.length === 1,
  complaint: /^not erased:/,
  seeds: 10,
  patches: [
    {
      file: 'src/operations/backup/source/view.ts',
      find: 'cleanupCompact ? erasuresOf(id) : []',
      replace: '[]',
    },
  ],
}
