import type { Mutant } from '../mutant.ts'

export const newcomerWinsEveryRace: Mutant = {
  name: 'newcomer-wins-every-race',
  title: 'An instance that has just opened never hears that the others wait, and starves them',
  source: 'Highwater',
  profile: 'replicated-store',
  needs: ({ kafkaFrom, log, store }) =>
    store.pipeline === null && store.rollsDeploy && log.programs > 2 && kafkaFrom === null,
  complaint: /^starved:/,
  seeds: 20,
  patches: [
    {
      file: 'src/libraries/store/appender.ts',
      find: 'if (isPassedOver || !line',
      replace: 'if (!line',
    },
  ],
}
