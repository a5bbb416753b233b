/**
 * Transactions on three nodes, under faults.
 *
 * @module-tag long
 */
import { describe, test } from 'vitest'

import { firstSeed as seed } from '../harness/depth.ts'
import { exactlyOnce, exactlyOnceFaults } from './exactly-once-faults.ts'
import { transactionFaults, transactionsUnderFaults } from './transactions.ts'

describe('faults during transactions and cleaning', () => {
  for (const fault of transactionFaults) {
    test(`rounds of ${fault === 'kill' ? 'kill -9' : 'a power cut'}`, ({ annotate }) =>
      transactionsUnderFaults({ fault, rounds: 3, rate: 1000, seed }, annotate))
  }
})

describe.concurrent('exactly once under faults', () => {
  for (const fault of exactlyOnceFaults) {
    test(`rounds of ${fault}`, ({ annotate }) =>
      exactlyOnce({ fault, rounds: 2, rate: 200, seed }, annotate))
  }
})
