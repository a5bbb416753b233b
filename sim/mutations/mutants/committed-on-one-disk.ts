import type { Mutant } from '../mutant.ts'

export const committedOnOneDisk: Mutant = {
  name: 'committed-on-one-disk',
  title: 'A metadata record is committed when one voter has it on disk',
  source: 'Raft 5.3',
  profile: 'quorum',
  complaint: /^committed:/,
  seeds: 10,
  patches: [
    {
      file: 'src/broker/quorum/core/leader.ts',
      find: 'Math.min(majorityEnd(ends), state.log.end)',
      replace: 'Math.min(Math.max(...ends), state.log.end)',
    },
  ],
}
