import type { Mutant } from '../mutant.ts'
import { hasOneNode } from '../needs.ts'

export const sessionNeverEnds: Mutant = {
  name: 'session-never-ends',
  title: 'A connection is served after its session has expired',
  source: 'KAFKA-13848',
  profile: 'security',
  needs: hasOneNode,
  complaint: /^session:/,
  seeds: 10,
  patches: [
    {
      file: 'src/broker/server/sasl/authenticator.ts',
      find: 'this.#clock.monotonicMs() < this.#sessionEndMs && ',
      replace: '',
    },
  ],
}
