import type { Mutant } from '../mutant.ts'

export const lateResultCounts: Mutant = {
  name: 'late-result-counts',
  title: 'A handler of an outbox returns because its signal has fired, and its message is deleted',
  source: 'a planted bug',
  profile: 'embedded-store',
  needs: (run) => run.store.pipeline === null && run.store.sendChance > 0.2,
  complaint: /^(late result|lost message|message order):/,
  seeds: 40,
  patches: [
    {
      file: 'src/libraries/store/outbox/worker.ts',
      find: 'if (signal.aborted) return',
      replace: '',
    },
  ],
}
