import type { Mutant } from '../mutant.ts'

export const inboxSkipsAnUnreadPartition: Mutant = {
  name: 'inbox-skips-an-unread-partition',
  title: 'The order goes on although a partition has records that were not fetched yet',
  source: 'a planted bug',
  profile: 'replicated-store',
  needs: ({ store }) => store.pipeline?.isOrdered === true && !store.pipeline.losesEnds,
  complaint: /^time order:/,
  seeds: 30,
  patches: [
    {
      file: 'src/store/inbox/merge.ts',
      find: 'if (atEnd === null) return void (this.#isBlind = true)',
      replace: 'if (atEnd === null) return',
    },
  ],
}
