import type { Mutant } from '../mutant.ts'

export const twoChangesAtATime: Mutant = {
  name: 'two-changes-at-a-time',
  title: 'A change of the voters begins before the last one is committed',
  source: 'Raft thesis 4.1, KIP-853',
  profile: 'quorum',
  needs: (run) => run.kraftVersion === 1 && run.nodes.length >= 4 && run.faultEveryMs <= 400,
  complaint: /^one change at a time:/,
  seeds: 200,
  patches: [
    {
      file: 'src/broker/quorum/core/voter-changes.ts',
      find: '  if (!isPending) return null',
      replace: '  if (!isPending || isPending) return null',
    },
  ],
}
