import type { Mutant } from '../mutant.ts'

export const storeIgnoresAConflict: Mutant = {
  name: 'store-ignores-a-conflict',
  title: 'A store that has lost a race stores the transactions that it decided before',
  source: 'a planted bug',
  profile: 'replicated-store',
  complaint: /^(lost update|stale read|id forgotten|rows|position):/,
  seeds: 40,
  needs: ({ kafkaFrom, store }) => store.pipeline === null && kafkaFrom === null,
  patches: [
    {
      file: 'src/libraries/store/appender.ts',
      find: 'if (machine.state.revision !== revision) return false',
      replace: '',
    },
    {
      file: 'src/libraries/store/revisions.ts',
      find: 'return revision !== undefined && (',
      replace: 'return false && (',
    },
    {
      file: 'src/libraries/store/state.ts',
      find: 'if (after !== this.position) throw',
      replace: 'if (false) throw',
    },
  ],
}
