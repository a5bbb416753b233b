/**
 * `TEST_BROKER` puts another broker in Highwater's place: `apache` starts Apache Kafka, which shows
 * that the checks are right, and `HOST:PORT` takes a broker that runs already.
 */
const wanted = brokerNamed(process.env['TEST_BROKER'] ?? '')

export const testsApache: boolean = wanted === 'apache'

/** The address of a broker that somebody else started. */
export const foreignBootstrap = wanted === '' || testsApache ? undefined : wanted

/** A Kafka broker under test, whoever wrote it. */
export interface Broker {
  /** what it is, for the suite's output */
  readonly title: string
  /** host:port for clients */
  readonly bootstrap: string
  /** its log directory; undefined when it runs elsewhere */
  readonly logDir: string | undefined
  /** starts it on the same ports and directory as before; returns when it serves clients */
  start(): Promise<void>
  /** asks it to stop and waits; throws when it does not end well */
  stop(): Promise<void>
}

/** Kafka's configuration, key by key. */
export type Settings = Readonly<Record<string, string>>

/** What every broker under test is told: one node, quick groups. */
export const singleNodeSettings: Settings = {
  'offsets.topic.replication.factor': '1',
  'transaction.state.log.replication.factor': '1',
  'transaction.state.log.min.isr': '1',
  'share.coordinator.state.topic.replication.factor': '1',
  'share.coordinator.state.topic.min.isr': '1',
  'group.initial.rebalance.delay.ms': '0',
}

function brokerNamed(name: string): string {
  if (/^(|apache|\S+:\d{1,5})$/.test(name)) return name
  throw new Error(`Cannot test with TEST_BROKER=${name}: allowed are apache and HOST:PORT`)
}
