import type { Mutant } from '../mutant.ts'

export const transactionFlushedInPart: Mutant = {
  name: 'transaction-flushed-in-part',
  title: 'The state and the offsets of a transaction are flushed, and its records are not',
  source: 'Highwater',
  profile: 'transaction-cuts',
  needs: ({ racks, minInsyncReplicas }) => racks === 'own' && minInsyncReplicas === 2,
  complaint: /^torn transaction:/,
  seeds: 20,
  patches: [
    {
      file: 'src/app/node/config/topic-policies.ts',
      find: 'flushesTransactionsIn(image)',
      replace: 'COORDINATOR_TOPICS.includes(topic)',
    },
  ],
}
