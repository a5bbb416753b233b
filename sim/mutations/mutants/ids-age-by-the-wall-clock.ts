import type { Mutant } from '../mutant.ts'

export const idsAgeByTheWallClock: Mutant = {
  name: 'ids-age-by-the-wall-clock',
  title: 'A wall clock that jumps ahead makes a store forget its ids',
  source: 'a planted bug',
  profile: 'embedded-store',
  needs: (run) => run.store.pipeline === null && run.store.hasWrongClock,
  complaint: /^id forgotten:/,
  seeds: 40,
  patches: [
    {
      file: 'src/libraries/store/stopwatch.ts',
      find: 'Math.min(this.runningMs, this.#clock.wallMs() - this.#wallMs)',
      replace: 'this.#clock.wallMs() - this.#wallMs',
    },
  ],
}
