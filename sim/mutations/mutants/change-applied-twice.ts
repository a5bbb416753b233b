import type { Mutant } from '../mutant.ts'

export const changeAppliedTwice: Mutant = {
  name: 'change-applied-twice',
  title: 'A commit has no sequence number, so its retry after a lost answer is stored again',
  source: 'KIP-98',
  profile: 'replicated',
  needs: ({ log, nodes }) => log.mode === 'shared' && log.timeoutMs > 1_000 && nodes.length === 1,
  complaint: /^applied twice:/,
  seeds: 60,
  patches: [
    {
      file: 'src/libraries/replicated-log/partition/sender.ts',
      find: '{ ...producer, codec: this.#codec }',
      replace: '{ codec: this.#codec }',
    },
  ],
}
