import type { Mutant } from '../mutant.ts'

export const inboxIgnoresTimestamps: Mutant = {
  name: 'inbox-ignores-timestamps',
  title: 'An inbox applies a backlog partition by partition, whatever the times of the records',
  source: 'a planted bug',
  profile: 'replicated-store',
  needs: ({ store }) => store.pipeline?.isOrdered === true && !store.pipeline.losesEnds,
  complaint: /^time order:/,
  seeds: 30,
  patches: [
    {
      file: 'src/libraries/store/inbox/merge.ts',
      find: 'a.timestampMs - b.timestampMs || ',
      replace: '',
    },
  ],
}
