import type { Mutant } from '../mutant.ts'
import { hasOneNode } from '../needs.ts'

export const reusedSequenceIsARetry: Mutant = {
  name: 'reused-sequence-is-a-retry',
  title:
    'A batch with the sequence numbers of an aborted one is confirmed as its retry, and not stored',
  source: 'Highwater',
  profile: 'transactions',
  needs: hasOneNode,
  complaint: /^torn transaction: committed record/,
  seeds: 30,
  patches: [
    {
      file: 'src/storage/log/producers/producers.ts',
      find: 'if (original === null || !isTransactional(header)) return original',
      replace: 'return original',
    },
  ],
}
