import { bool, int, short } from '../definition.ts'

/** Idempotent and transactional producers. */
export const transactionConfigs = {
  'producer.id.expiration.ms': int(86_400_000, {
    min: 1,
    importance: 'LOW',
    update: 'cluster-wide',
    doc: 'How long a partition remembers the sequence of a producer that writes no more.',
  }),
  'producer.id.expiration.check.interval.ms': int(600_000, {
    min: 1,
    importance: 'LOW',
    internal: true,
    doc: 'How often to check for expired producer ids.',
  }),
  'transaction.max.timeout.ms': int(900_000, {
    min: 1,
    importance: 'HIGH',
    doc: 'Longest timeout that a transactional producer may ask for.',
  }),
  'transactional.id.expiration.ms': int(604_800_000, {
    min: 1,
    importance: 'HIGH',
    doc: 'How long a transactional id without a transaction is remembered.',
  }),
  'transaction.state.log.replication.factor': short(3, {
    min: 1,
    importance: 'HIGH',
    update: 'cluster-wide',
    doc: 'Number of replicas with which __transaction_state is created. If it is set, the topic is created only when that many brokers exist. Otherwise it gets a replica on each registered broker, up to 3.',
  }),
  'transaction.state.log.min.isr': int(2, {
    min: 1,
    importance: 'HIGH',
    update: 'cluster-wide',
    doc: 'The min.insync.replicas with which __transaction_state is created. Unless it is set, it is 2, or 1 if the topic gets one replica, or gets two only because the cluster has two brokers.',
  }),
  'transaction.state.log.num.partitions': int(50, {
    min: 1,
    importance: 'HIGH',
    doc: 'Number of partitions with which __transaction_state is created. Once it exists, its own number counts.',
  }),
  'transaction.state.log.segment.bytes': int(104_857_600, {
    min: 1,
    importance: 'HIGH',
    doc: 'The segment.bytes with which __transaction_state is created. To keep loading quick, a node closes its segments at 4 MiB even if this is larger.',
  }),
  'transaction.state.log.load.buffer.size': int(5_242_880, {
    min: 1,
    importance: 'HIGH',
    doc: 'Bytes read at a time when transactions are loaded.',
  }),
  'transaction.abort.timed.out.transaction.cleanup.interval.ms': int(10_000, {
    min: 1,
    importance: 'LOW',
    doc: 'How often to abort transactions that have timed out.',
  }),
  'transaction.remove.expired.transaction.cleanup.interval.ms': int(3_600_000, {
    min: 1,
    importance: 'LOW',
    doc: 'How often to remove expired transactional ids.',
  }),
  'transaction.partition.verification.enable': bool(true, {
    importance: 'LOW',
    update: 'cluster-wide',
    doc: 'Asks the transaction coordinator before a partition takes the first records of a transaction. For a producer that leaves it to the leader to add partitions, the coordinator is always asked.',
  }),
  'add.partitions.to.txn.retry.backoff.max.ms': int(100, {
    importance: 'HIGH',
    doc: "How long a transactional write waits for the producer's previous transaction to complete.",
  }),
  'add.partitions.to.txn.retry.backoff.ms': int(20, {
    importance: 'HIGH',
    doc: 'Pause before a leader asks the transaction coordinator again during that wait.',
  }),
  'transaction.two.phase.commit.enable': bool(false, {
    importance: 'LOW',
    doc: 'Lets transactional producers take part in a two-phase commit (KIP-939).',
  }),
}
