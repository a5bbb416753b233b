import type { Mutant } from '../mutant.ts'

export const doneWithoutItsMessage: Mutant = {
  name: 'done-without-its-message',
  title: "An outbox's done runs although its message was discarded, or handled by another instance",
  source: 'a planted bug',
  profile: 'embedded-store',
  needs: (run) => run.store.pipeline === null && run.store.sendChance > 0.2,
  complaint: /^(done twice|discard):/,
  seeds: 40,
  patches: [
    {
      file: 'src/libraries/store/transaction.ts',
      find: "if (outcome !== 'removed') return",
      replace: "if (outcome === 'notFirst') return",
    },
  ],
}
