import type { Mutant } from '../mutant.ts'

export const noSecondLook: Mutant = {
  name: 'no-second-look',
  title: 'A point counts as exact although transactions went on during its reading',
  source: 'citus #6489',
  profile: 'backup',
  needs: ({ nodes, lateChance }) => nodes.length === 1 && lateChance > 0.2,
  complaint: /^(hanging|torn) transaction:/,
  seeds: 100,
  patches: [
    {
      file: 'src/operations/backup/source/bounds.ts',
      find: 'if (end !== ends.get(one)) isStill = false',
      replace: '',
    },
  ],
}
