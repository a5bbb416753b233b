/** Metrics of the transaction coordinator, and of the transactions in this node's partitions. */
import type { Metric, Sample } from '../../io/index.ts'
import type { Partition } from '../../replication/index.ts'
import type { Broker } from '../services.ts'

/** A transaction counts as late this long after the longest possible timeout (KIP-664). */
const LATE_AFTER_MS = 5 * 60_000

type ByPartition = (
  broker: Broker,
  figure: (partition: Partition) => number | null,
) => Iterable<Sample>

export function registerTransactionMetrics(broker: Broker, byPartition: ByPartition): void {
  const { metrics } = broker.io.telemetry
  const { transactions, verifier } = broker
  const single = (kind: Metric['kind'], name: string, help: string, value: () => number): void => {
    metrics.register({ name, help, kind, collect: () => [{ value: value() }] })
  }
  const states = () => [...transactions.shards.values()].flatMap(({ state }) => state ?? [])

  single(
    'gauge',
    'highwater_transactional_ids',
    'Transactional ids that this node coordinates',
    () => sum(states().map(({ stored }) => stored.size)),
  )
  single(
    'gauge',
    'highwater_transactions_ongoing',
    'Open transactions that this node coordinates',
    () => sum(states().map(({ ongoing }) => ongoing.size)),
  )
  single(
    'gauge',
    'highwater_transaction_markers_pending',
    'Markers of decided transactions that are not committed yet',
    () =>
      sum(
        states().flatMap(({ unmarked }) => Array.from(unmarked.values(), ({ length }) => length)),
      ),
  )
  metrics.register({
    name: 'highwater_transactions_total',
    help: 'Transactions that this node has ended as coordinator, by outcome',
    kind: 'counter',
    collect: () =>
      Object.entries(transactions.ended).map(([outcome, value]) => ({
        labels: { outcome },
        value,
      })),
  })
  single(
    'counter',
    'kafka_server_addpartitionstotxnmanager_verificationfailurerate_total',
    'Transactional writes that the coordinator did not confirm',
    () => verifier.failureCount,
  )
  single(
    'gauge',
    'kafka_server_replicamanager_partitionswithlatetransactionscount',
    'Led partitions with a transaction that should have timed out',
    () => [...broker.partitions.active()].filter((one) => hasLateTransaction(broker, one)).length,
  )
  metrics.register({
    name: 'kafka_cluster_partition_laststableoffsetlag',
    help: 'High watermark minus last stable offset, of partitions with an open transaction',
    kind: 'gauge',
    collect: () =>
      byPartition(broker, ({ log }) =>
        log.firstUnstableOffset === null ? null : log.highWatermark - log.lastStableOffset,
      ),
  })
}

function hasLateTransaction(broker: Broker, { isUsable, leader, log }: Partition): boolean {
  if (!isUsable || leader === null || log.firstUnstableOffset === null) return false
  const timeoutMs = broker.brokerSettings().get('transaction.max.timeout.ms')
  const lateMs = broker.io.clock.wallMs() - timeoutMs - LATE_AFTER_MS
  return log
    .activeProducers()
    .some((one) => one.currentTxnStartOffset !== -1 && one.lastTimestampMs < lateMs)
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0)
}
