import type { Mutant } from '../mutant.ts'

export const sameLengthSameLog: Mutant = {
  name: 'same-length-same-log',
  title: 'A leader takes a log for a part of its own because it is not longer',
  source: 'Raft 5.3, KIP-595',
  profile: 'quorum',
  complaint: /^log matching:/,
  seeds: 60,
  patches: [
    {
      file: 'src/broker/quorum/core/log-shape.ts',
      find: 'if (end.epoch === lastEpoch && offset <= end.endOffset)',
      replace: 'if (offset <= log.end)',
    },
  ],
}
