import type { Exhibit } from '../exhibit.ts'

export const failedHandlerIsSkipped: Exhibit = {
  name: 'failed-handler-is-skipped',
  title: "A subscriber's position moves before its handler has succeeded",
  source: 'a planted bug',
  profile: 'embedded-store',
  needs: (run) => run.store.pipeline === null,
  complaint: /^(skipped|order|projection):/,
  seeds: 40,
  patches: [
    {
      file: 'src/store/delivery.ts',
      find: 'await handler(',
      replace: 'this.#position = transaction.position; await handler(',
    },
  ],
}
