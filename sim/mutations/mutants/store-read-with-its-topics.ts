import type { Mutant } from '../mutant.ts'

export const storeReadWithItsTopics: Mutant = {
  name: 'store-read-with-its-topics',
  title:
    'The ends of a store and of its topics are read in one step, so a point lacks what the store has published',
  source: 'Highwater',
  profile: 'backup',
  needs: ({ hasStore, lateChance }) => hasStore && lateChance > 0.2,
  complaint: /^store ahead:/,
  seeds: 30,
  patches: [
    {
      file: 'src/operations/backup/source/bounds.ts',
      find: '? LOGS : OTHERS',
      replace: '? OTHERS : OTHERS',
    },
  ],
}
