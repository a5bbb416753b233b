import type { Mutant } from '../mutant.ts'

export const anyMarkIsTrusted: Mutant = {
  name: 'any-mark-is-trusted',
  title: 'A new publisher deletes the last batch, although its transaction was aborted',
  source: 'a planted bug',
  profile: 'replicated-store',
  needs: ({ store }) => (store.pipeline?.aimedFaults ?? 0) > 1,
  complaint: /^liveness: the message .* of events is lost/,
  seeds: 30,
  patches: [
    {
      file: 'src/libraries/store/outbox/publisher.ts',
      find: "batch?.mark === writer.mark ? batch.last : ''",
      replace: "batch?.last ?? ''",
    },
  ],
}
