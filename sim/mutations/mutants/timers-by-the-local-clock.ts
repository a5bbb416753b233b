import type { Mutant } from '../mutant.ts'

export const timersByTheLocalClock: Mutant = {
  name: 'timers-by-the-local-clock',
  title: "The instance with the fastest clock fires a cluster's timers",
  source: 'a planted bug',
  profile: 'replicated-store',
  needs: ({ store }) => store.pipeline !== null && store.hasWrongClock,
  complaint: /^early:/,
  seeds: 30,
  patches: [
    {
      file: 'src/libraries/store/outbox/timers.ts',
      find: 'if (topics === undefined) return io.clock.wallMs()',
      replace: 'if (true) return io.clock.wallMs()',
    },
  ],
}
