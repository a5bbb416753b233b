import type { Mutant } from '../mutant.ts'

export const failedHandlerIsSkipped: Mutant = {
  name: 'failed-handler-is-skipped',
  title: "A subscriber's position moves before its handler has succeeded",
  source: 'a planted bug',
  profile: 'embedded-store',
  needs: (run) => run.store.pipeline === null,
  complaint: /^(skipped|order|projection):/,
  seeds: 40,
  patches: [
    {
      file: 'src/libraries/store/delivery.ts',
      find: 'await handler(',
      replace: 'this.#position = transaction.position; await handler(',
    },
  ],
}
