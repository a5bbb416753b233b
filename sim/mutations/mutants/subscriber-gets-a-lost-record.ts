import type { Mutant } from '../mutant.ts'

export const subscriberGetsALostRecord: Mutant = {
  name: 'subscriber-gets-a-lost-record',
  title: 'A subscriber takes the first record of each read for one that counts',
  source: 'a planted bug',
  profile: 'store-on-kafka',
  needs: (run) => run.store.pipeline === null,
  complaint: /^(delivery|skipped|order|lost update|ran again|position|projection):/,
  seeds: 20,
  patches: [
    {
      file: 'src/libraries/store/feed.ts',
      find: 'countingFrom(first ?? revision)',
      replace: 'countingFrom(decisions.find((it) => it !== null)?.offset ?? revision)',
    },
  ],
}
