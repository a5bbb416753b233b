import type { Mutant } from '../mutant.ts'

export const timerOvertakesABacklog: Mutant = {
  name: 'timer-overtakes-a-backlog',
  title: 'A timer that an inbox has set fires when it is due, before older records',
  source: 'Highwater at commit b41ef8a2',
  profile: 'store-on-kafka',
  needs: ({ store }) => store.pipeline?.isOrdered === true && !store.pipeline.seeks,
  complaint: /^time order:/,
  seeds: 30,
  patches: [
    {
      file: 'src/libraries/store/inbox/applier.ts',
      find: 'if (isOrdered) own.sender.onOrderedTimer',
      replace: 'if (false) own.sender.onOrderedTimer',
    },
  ],
}
