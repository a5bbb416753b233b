import type { Exhibit } from '../exhibit.ts'

export const sessionNeverEnds: Exhibit = {
  name: 'session-never-ends',
  title: 'A connection is served after its session has expired',
  source: 'KAFKA-13848',
  profile: 'security',
  seeds: 10,
  patches: [
    {
      file: 'src/server/sasl/authenticator.ts',
      find: 'this.#clock.monotonicMs() < this.#sessionEndMs && ',
      replace: '',
    },
  ],
}
