import type { Mutant } from '../mutant.ts'

export const leaseOutlastsAPause: Mutant = {
  name: 'lease-outlasts-a-pause',
  title: 'The holder of an outbox trusts its lease until it reads that another has taken it',
  source: 'a planted bug',
  profile: 'replicated-store',
  needs: (run) => run.store.pipeline === null && run.store.story === 'pause',
  complaint: /^two holders:/,
  seeds: 40,
  patches: [
    {
      file: 'src/libraries/store/outbox/lease.ts',
      find: 'return this.#clock.monotonicMs() < this.#heldUntilMs',
      replace: 'return this.#claimedMs !== null',
    },
  ],
}
