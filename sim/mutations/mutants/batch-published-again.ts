import type { Mutant } from '../mutant.ts'

export const batchPublishedAgain: Mutant = {
  name: 'batch-published-again',
  title: 'A new publisher ignores the mark, and repeats the last batch',
  source: 'a planted bug',
  profile: 'store-on-kafka',
  needs: ({ store }) => (store.pipeline?.aimedFaults ?? 0) > 1,
  complaint: /^published twice:/,
  seeds: 30,
  patches: [
    {
      file: 'src/libraries/store/outbox/publisher.ts',
      find: "batch?.mark === writer.mark ? batch.last : ''",
      replace: "''",
    },
  ],
}
