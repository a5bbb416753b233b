import type { Mutant } from '../mutant.ts'

export const recordAppliedByTwo: Mutant = {
  name: 'record-applied-by-two',
  title: 'An inbox applies what it has fetched, although another instance has moved the position',
  source: 'a planted bug',
  profile: 'replicated-store',
  needs: ({ store }) => store.pipeline?.seeks === false,
  complaint: /^(applied twice|skipped record):/,
  seeds: 30,
  patches: [
    {
      file: 'src/libraries/store/inbox/applier.ts',
      find: 'if (own.get(inbox.table, String(cursor.partition)) !== cursor.text) return undefined',
      replace: '',
    },
  ],
}
