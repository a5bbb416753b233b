import type { Mutant } from '../mutant.ts'

export const storeAnswersWithoutSync: Mutant = {
  name: 'store-answers-without-sync',
  title: 'A transaction that stores nothing is answered from a state that may be old',
  source: 'a planted bug',
  profile: 'replicated-store',
  needs: (run) => run.store.pipeline === null,
  complaint: /^stale read:/,
  seeds: 40,
  patches: [
    {
      file: 'src/libraries/store/transactor.ts',
      find: 'await machine.sync()',
      replace: '',
    },
  ],
}
