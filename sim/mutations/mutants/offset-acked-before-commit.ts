import type { Mutant } from '../mutant.ts'
import { cutsLeadersOff, hasThreeNodes } from '../needs.ts'

export const offsetAckedBeforeCommit: Mutant = {
  name: 'offset-acked-before-commit',
  title: 'A group coordinator answers a commit once it is in its own log',
  source: 'Redpanda #31483',
  profile: 'cluster',
  needs: (run) => hasThreeNodes(run) && cutsLeadersOff(run),
  complaint: /^group offset:/,
  seeds: 120,
  patches: [
    {
      file: 'src/broker/coordinators/runtime/shard-driver.ts',
      find: 'if (errorCode !== 0 || this.#committedEnd >= this.#appliedEnd) return done(errorCode)',
      replace: 'if (errorCode !== 0 || this.#appliedEnd >= 0) return done(errorCode)',
    },
    {
      file: 'src/broker/coordinators/runtime/shard-driver.ts',
      find: 'errorCode !== 0 || neededEnd <= this.#committedEnd',
      replace: 'neededEnd >= 0',
    },
  ],
}
