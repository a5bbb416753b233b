/** Transactions and compaction on one node, judged by Apache Kafka's programs. */
import { test } from 'vitest'

import { testsApache } from '../../harness/broker.ts'
import { eagerCleaning, withoutVerification } from '../../harness/transactions.ts'
import { newBroker } from '../brokers.ts'
import { checkTransactionsCommand } from './command.ts'
import { whileRunning } from './common.ts'
import { checkCompactionTester } from './compaction.ts'
import { checkHandover } from './handover.ts'

test('TransactionsCommand: all verbs', async () => {
  await whileRunning(await newBroker(withoutVerification), checkTransactionsCommand)
})

test('LogCompactionTester', { tags: 'long' }, async ({ annotate }) => {
  const broker = await newBroker({ ...eagerCleaning, 'log.segment.bytes': '1048576' })
  await annotate(await whileRunning(broker, checkCompactionTester))
})

if (!testsApache) {
  test(
    'handover of a directory with open transactions and cleaned logs',
    { tags: 'long' },
    checkHandover,
  )
}
