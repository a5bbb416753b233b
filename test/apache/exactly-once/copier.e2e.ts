/**
 * Apache Kafka's transactional copier, while the nodes of a cluster are killed.
 *
 * @module-tag long
 */
import { test } from 'vitest'

import { testsApache } from '../../harness/broker.ts'
import { onCluster } from './common.ts'
import { checkCopier, checkUpgrade } from './copier.ts'
import { checkMixedCluster } from './mixed.ts'

test('TransactionalMessageCopier under kill -9 of each node', async ({ annotate }) => {
  await annotate(await onCluster(checkCopier))
})

test('upgrade of transaction.version under load and kills', async ({ annotate }) => {
  await annotate(await onCluster(checkUpgrade))
})

if (!testsApache) {
  test('mixed cluster during transactions and cleaning', async ({ annotate }) => {
    await annotate(await checkMixedCluster())
  })
}
