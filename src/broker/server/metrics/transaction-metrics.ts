/** Metrics of the transaction coordinator, and of the transactions in this node's partitions. */
import type { PartitionLog } from '#storage/log'
import type { Broker } from '../services.ts'
import { samplesByOpenLog, countPartitions, openLogOf } from './collecting.ts'

/**
 * A transaction counts as late once its producer's last write is older than
 * `transaction.max.timeout.ms` plus this padding (KIP-664).
 */
const LATE_TRANSACTION_PADDING_MS = 5 * 60_000

export function registerTransactionMetrics(broker: Broker): void {
  const { metrics } = broker.io.telemetry
  registerCoordinator(broker)
  metrics.register({
    name: 'kafka_server_addpartitionstotxnmanager_verificationfailurerate_total',
    help: 'Transactional writes that failed verification with the coordinator',
    kind: 'counter',
    collect: () => [{ value: broker.transactionVerifier.failureCount }],
  })
  metrics.register({
    name: 'kafka_server_replicamanager_partitionswithlatetransactionscount',
    help: 'Partitions led by this node with a transaction that should have timed out',
    kind: 'gauge',
    collect: () =>
      countPartitions(
        broker.image(),
        ({ leader, index }, topic) =>
          leader === broker.nodeId && hasLateTransaction(broker, openLogOf(broker, topic, index)),
      ),
  })
  metrics.register({
    name: 'kafka_cluster_partition_laststableoffsetlag',
    help: 'High watermark minus last stable offset, of partitions with an open transaction',
    kind: 'gauge',
    labels: ['topic', 'partition'],
    collect: () =>
      samplesByOpenLog(broker, (log) =>
        log.firstUnstableOffset === null ? null : log.highWatermark - log.lastStableOffset,
      ),
  })
}

function registerCoordinator({ io, transactions }: Broker): void {
  const { metrics } = io.telemetry
  // One state for each partition of `__transaction_state` that this node has loaded.
  const partitionStates = () => transactions.states()
  metrics.register({
    name: 'highwater_transactional_ids',
    help: 'Transactional ids that this node coordinates',
    kind: 'gauge',
    collect: () => [{ value: sum(partitionStates().map(({ metadataById }) => metadataById.size)) }],
  })
  metrics.register({
    name: 'highwater_transactions_ongoing',
    help: 'Open transactions that this node coordinates',
    kind: 'gauge',
    collect: () => [{ value: sum(partitionStates().map(({ ongoing }) => ongoing.size)) }],
  })
  metrics.register({
    name: 'highwater_transaction_markers_pending',
    help: 'Commit and abort markers of prepared transactions that are not yet replicated',
    kind: 'gauge',
    collect: () => {
      // The map has, for each prepared transaction, the partitions that still lack its marker.
      const pending = partitionStates().flatMap(({ partitionsAwaitingMarker }) => [
        ...partitionsAwaitingMarker.values(),
      ])
      return [{ value: sum(pending.map(({ length }) => length)) }]
    },
  })
  metrics.register({
    name: 'highwater_transactions_total',
    help: 'Transactions that this node has ended as coordinator, by outcome',
    kind: 'counter',
    labels: ['outcome'],
    collect: () =>
      Object.entries(transactions.options.completedCounts).map(([outcome, value]) => ({
        labels: { outcome },
        value,
      })),
  })
}

function hasLateTransaction(broker: Broker, log: PartitionLog | null): boolean {
  if (log === null || log.firstUnstableOffset === null) return false
  const timeoutMs = broker.brokerSettings().get('transaction.max.timeout.ms')
  const cutoffMs = broker.io.clock.wallMs() - timeoutMs - LATE_TRANSACTION_PADDING_MS
  return log
    .activeProducers()
    .some(
      (producer) => producer.currentTxnStartOffset !== -1 && producer.lastTimestampMs < cutoffMs,
    )
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0)
}
