import type { Mutant } from '../mutant.ts'

export const commitBeforeItsBatchIsNamed: Mutant = {
  name: 'commit-before-its-batch-is-named',
  title: "A publisher commits in Kafka without waiting for the store's row of that batch",
  source: 'a planted bug',
  profile: 'store-on-kafka',
  needs: ({ store }) => (store.pipeline?.aimedFaults ?? 0) > 1,
  complaint: /^published twice:/,
  seeds: 30,
  patches: [
    {
      file: 'src/libraries/store/outbox/publisher.ts',
      find: 'records, mark, named)',
      replace: 'records, mark, Promise.resolve())',
    },
  ],
}
