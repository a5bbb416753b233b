import type { Mutant } from '../mutant.ts'

export const lostRaceIsConfirmed: Mutant = {
  name: 'lost-race-is-confirmed',
  title: 'Without conditional appends, a store confirms a record that another has overtaken',
  source: 'a planted bug',
  profile: 'store-on-kafka',
  needs: (run) => run.store.pipeline === null,
  complaint: /^(lost update|stale read|id forgotten|rows|position):/,
  seeds: 20,
  patches: [
    {
      file: 'src/libraries/store/appender.ts',
      find: 'return winner.writer === writer && winner.serial === serial',
      replace: 'return true',
    },
  ],
}
