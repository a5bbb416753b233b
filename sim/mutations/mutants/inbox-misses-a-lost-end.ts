import type { Mutant } from '../mutant.ts'

export const inboxMissesALostEnd: Mutant = {
  name: 'inbox-misses-a-lost-end',
  title: 'An inbox fetches without its leader epoch, and skips what has replaced a lost end',
  source: 'a planted bug',
  profile: 'replicated-store',
  needs: ({ store }) => store.pipeline?.losesEnds === true,
  complaint: /^(skipped record|report):/,
  seeds: 30,
  patches: [
    {
      file: 'src/libraries/replicated-log/topics/cluster-topics.ts',
      find: 'lastFetchedEpoch: epoch',
      replace: 'lastFetchedEpoch: -1',
    },
  ],
}
