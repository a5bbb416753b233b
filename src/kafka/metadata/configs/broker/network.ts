import { INT32_MAX } from '#foundation/base'
import { int, list, long, text } from '../definition.ts'

/**
 * Listeners, connections and their limits. Unlike in Apache Kafka, listeners open only at startup,
 * so their keys cannot be changed dynamically.
 */
export const networkConfigs = {
  listeners: list(['PLAINTEXT://127.0.0.1:9092'], {
    nonEmpty: true,
    importance: 'HIGH',
    doc: 'Where the node listens, as NAME://host:port. No host means every interface, port 0 any free port. If only advertised.listeners is set, the node listens on every interface.',
  }),
  'advertised.listeners': list(null, {
    importance: 'HIGH',
    doc: 'Where clients and other nodes reach the node, as NAME://host:port; no host means the name of the machine. Default: the value of listeners.',
  }),
  'listener.security.protocol.map': text(
    'SASL_SSL:SASL_SSL,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT',
    {
      importance: 'LOW',
      doc: 'The security protocol of each listener, as NAME:PROTOCOL pairs. Unless this is set, controller listeners with other names are PLAINTEXT.',
    },
  ),
  'inter.broker.listener.name': text(null, {
    doc: 'Name of the listener over which brokers talk to each other. Default: the one whose name is security.inter.broker.protocol.',
  }),
  'security.inter.broker.protocol': text('PLAINTEXT', {
    oneOf: ['PLAINTEXT', 'SSL', 'SASL_PLAINTEXT', 'SASL_SSL'],
    doc: 'Security protocol between brokers, where inter.broker.listener.name is not set.',
  }),
  'early.start.listeners': list(null, {
    importance: 'HIGH',
    doc: 'With an authorizer, the listeners whose requests do not wait until the node has loaded the ACLs. Default: those of controllers.',
  }),
  'num.network.threads': int(3, {
    min: 1,
    importance: 'HIGH',
    update: 'cluster-wide',
    doc: 'Number of threads that read requests and write responses.',
  }),
  'num.io.threads': int(8, {
    min: 1,
    importance: 'HIGH',
    update: 'cluster-wide',
    doc: 'Number of threads that handle requests.',
  }),
  'background.threads': int(10, {
    min: 1,
    importance: 'HIGH',
    update: 'cluster-wide',
    doc: 'Number of threads for background work.',
  }),
  'socket.request.max.bytes': int(104_857_600, {
    min: 1,
    importance: 'HIGH',
    doc: 'Size of the largest request. A longer one closes its connection.',
  }),
  'socket.send.buffer.bytes': int(102_400, {
    importance: 'HIGH',
    doc: 'Send buffer of a socket; -1 leaves it to the operating system.',
  }),
  'socket.receive.buffer.bytes': int(102_400, {
    importance: 'HIGH',
    doc: 'Receive buffer of a socket; -1 leaves it to the operating system.',
  }),
  'socket.listen.backlog.size': int(50, {
    min: 1,
    doc: 'Maximum number of connections that wait to be accepted.',
  }),
  'socket.connection.setup.timeout.ms': long(10_000, {
    doc: 'Timeout of the first attempt to connect to another node.',
  }),
  'socket.connection.setup.timeout.max.ms': long(30_000, {
    doc: 'Maximum timeout for connecting to another node after repeated failures.',
  }),
  'max.connections': int(INT32_MAX, {
    min: 0,
    update: 'cluster-wide',
    doc: 'Maximum number of connections to each listener. Unless this is set, a listener accepts one for every 32 KiB of memory that the process may use, or 96 KiB with TLS.',
  }),
  'max.connections.per.ip': int(INT32_MAX, {
    min: 0,
    update: 'cluster-wide',
    doc: 'Maximum number of connections to each listener from one address.',
  }),
  'max.connections.per.ip.overrides': text('', {
    update: 'cluster-wide',
    pattern: /^$|^[^,]+:\d+\s*(,[^,]+:\d+\s*)*,?$/,
    wanted: 'address:number pairs',
    doc: 'Overrides of max.connections.per.ip, as address:number pairs. Host names are not resolved.',
  }),
  'max.connection.creation.rate': int(INT32_MAX, {
    min: 0,
    update: 'cluster-wide',
    doc: 'Maximum number of new connections per second; further ones wait, and are closed if that would take over 10 s. With the prefix of a listener it is a second limit for that listener alone.',
  }),
  'connections.max.idle.ms': long(600_000, {
    doc: 'Time without a request after which a connection is closed; -1 keeps idle connections open.',
  }),
  'connections.max.reauth.ms': long(0, {
    doc: 'Time after which a SASL client must log in again or be disconnected; 0 disables this. A session with a token also ends with the token.',
  }),
  'connection.failed.authentication.delay.ms': int(100, {
    min: 0,
    importance: 'LOW',
    doc: 'How long a connection stays open after a failed authentication, to slow guessing down.',
  }),
  'queued.max.requests': int(500, {
    min: 1,
    importance: 'HIGH',
    doc: 'Number of queued requests at which the node stops reading new ones.',
  }),
  'queued.max.request.bytes': long(268_435_456, {
    doc: 'Bytes of requests and responses in memory at which the node stops reading large requests; -1 means no limit, the default in Apache Kafka. Unless this is set, it is also at most an eighth of the memory that the process may use.',
  }),
  'request.timeout.ms': int(30_000, {
    importance: 'HIGH',
    doc: 'How long a node waits for the answer of another one.',
  }),
  'fetch.max.bytes': int(57_671_680, {
    min: 1024,
    doc: 'Maximum size of a fetch response, even if the client asks for more. A single larger batch is still returned.',
  }),
  'max.incremental.fetch.session.cache.slots': int(1000, {
    min: 0,
    doc: 'Maximum number of fetch sessions on the broker. In a session, a consumer or follower names only the partitions that changed.',
  }),
  'max.request.partition.size.limit': int(2000, {
    min: 1,
    doc: 'Maximum number of partitions in one DescribeTopicPartitions response.',
  }),
  'fetch.purgatory.purge.interval.requests': int(1000, {
    doc: 'Number of answered fetches after which they are removed from the waiting list.',
  }),
  'producer.purgatory.purge.interval.requests': int(1000, {
    doc: 'Number of answered produce requests after which they are removed from the waiting list.',
  }),
  'delete.records.purgatory.purge.interval.requests': int(1, {
    doc: 'Number of answered DeleteRecords requests after which they are removed from the waiting list.',
  }),
}
