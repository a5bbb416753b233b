/** A transaction with records and offsets, and what the metrics say about it. */
import kafkajs from 'kafkajs'
import { expect, onTestFinished, test } from 'vitest'
import { metricsOf, startTestCluster, WAIT_MS } from '../harness/test-cluster.ts'

const HOUR_MS = 3_600_000

test('the metrics follow a transaction from its first record to its commit', async () => {
  const cluster = await startTestCluster({ brokers: 1, http: true })
  onTestFinished(async () => {
    await cluster.close()
  })
  const kafka = new kafkajs.Kafka({
    brokers: cluster.addresses,
    logLevel: kafkajs.logLevel.NOTHING,
    connectionTimeout: WAIT_MS,
    retry: { retries: 20 },
  })
  const admin = kafka.admin()
  const producer = kafka.producer({
    transactionalId: 'billing-1',
    idempotent: true,
    transactionTimeout: 600_000,
  })
  onTestFinished(async () => {
    await Promise.all([admin.disconnect(), producer.disconnect()])
  })
  await admin.connect()
  await admin.createTopics({ topics: [{ topic: 'orders' }, { topic: 'invoices' }] })
  await producer.connect()
  const figures = async () => {
    const metrics = await metricsOf(cluster.broker(1))
    return {
      ids: metrics.value('highwater_transactional_ids'),
      ongoing: metrics.value('highwater_transactions_ongoing'),
      commits: metrics.value('highwater_transactions_total', { outcome: 'commit' }),
      markers: metrics.value('highwater_transaction_markers_pending'),
      lag: metrics.value('kafka_cluster_partition_laststableoffsetlag', { topic: 'invoices' }),
      late: metrics.value('kafka_server_replicamanager_partitionswithlatetransactionscount'),
    }
  }

  const transaction = await producer.transaction()
  // The old timestamp makes the transaction count as late.
  await transaction.send({
    topic: 'invoices',
    messages: [{ value: 'invoice', timestamp: String(Date.now() - HOUR_MS) }],
  })
  const topics = [{ topic: 'orders', partitions: [{ partition: 0, offset: '42' }] }]
  await transaction.sendOffsets({ consumerGroupId: 'billing', topics })
  expect(await figures()).toEqual({ ids: 1, ongoing: 1, commits: 0, markers: 0, lag: 1, late: 1 })
  await transaction.commit()
  await expect.poll(figures).toEqual({ ids: 1, ongoing: 0, commits: 1, markers: 0, late: 0 })
  expect(await admin.fetchOffsets({ groupId: 'billing', topics: ['orders'] })).toMatchObject(topics)
})
