import type { Mutant } from '../mutant.ts'
import { hasOneNode } from '../needs.ts'

export const timeoutDoesNotFence: Mutant = {
  name: 'timeout-does-not-fence',
  title: 'A timed-out producer keeps its epoch, and commits the second half of its transaction',
  source: 'KAFKA-6119, Redpanda #23131',
  profile: 'transactions',
  needs: hasOneNode,
  complaint: /^torn transaction:|EndTxn was answered with INVALID_TXN_STATE/,
  seeds: 100,
  patches: [
    {
      file: 'src/broker/coordinators/transactions/expiry.ts',
      find: 'abortAndFence(step, id, txn)',
      replace: "step.store(id, { ...txn, state: 'PrepareAbort', version: 0 })",
    },
  ],
}
