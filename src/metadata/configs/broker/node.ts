import { INT64_MAX } from '../../../base/index.ts'
import { bool, choice, int, list, long, text } from '../definition.ts'

/** Who the node is and where it keeps its data. */
export const nodeConfigs = {
  'node.id': int(null, {
    min: 0,
    importance: 'HIGH',
    doc: 'Id of this node, unique in the cluster and shared by all its roles.',
  }),
  'broker.id': int(-1, {
    importance: 'HIGH',
    doc: 'The old name of node.id; -1 means that node.id is used.',
  }),
  'process.roles': list(null, {
    each: ['broker', 'controller'],
    nonEmpty: true,
    importance: 'HIGH',
    doc: 'What this process is: a broker, a controller, or both.',
  }),
  'broker.rack': text(null, {
    doc: 'Name of the rack, room or zone of the broker. Replicas of a partition are spread over racks.',
  }),
  'log.dir': list(['./data'], {
    nonEmpty: true,
    importance: 'HIGH',
    doc: 'Directory for the logs if log.dirs is not set.',
  }),
  'log.dirs': list(null, {
    nonEmpty: true,
    importance: 'HIGH',
    doc: 'Directories for the logs, ideally one per disk. Each partition is stored in one of them.',
  }),
  'metadata.log.dir': text(null, {
    importance: 'HIGH',
    doc: 'Directory for the metadata log. Default: the first of log.dirs.',
  }),
  'cordoned.log.dirs': list([], {
    update: 'per-broker',
    doc: 'Log directories that take no new replicas, or * for all.',
  }),
  'log.dir.failure.timeout.ms': long(30_000, {
    min: 1,
    importance: 'LOW',
    doc: 'How long a broker whose log directory failed tries to tell the controller before it stops.',
  }),
  'initial.broker.registration.timeout.ms': int(60_000, {
    doc: 'How long a starting broker tries to register with the controllers before it stops.',
  }),
  'broker.heartbeat.interval.ms': int(2000, {
    doc: 'Time between two heartbeats of a broker to the active controller.',
  }),
  'broker.session.timeout.ms': int(9000, {
    doc: 'Time without a heartbeat after which a broker is fenced and its partitions get other leaders.',
  }),
  'controlled.shutdown.enable': bool(true, {
    doc: 'Hands leaderships over to other brokers before the broker stops.',
  }),
  'http.listener': text('127.0.0.1:9644', {
    importance: 'HIGH',
    doc: 'Address and port of health, metrics and administration over HTTP; https:// in front turns TLS on, and empty switches it off. Specific to Highwater.',
  }),
  'http.allowed.hosts': list([], {
    doc: 'Further host names under which the HTTP port may be asked. If set, /metrics and /api check Host and Origin even without an authorizer. Specific to Highwater.',
  }),
  'console.access': choice('full', ['full', 'read', 'off'], {
    doc: 'What the web console may do: everything, only show, or nothing. Beyond loopback only a user who has logged in may see messages or change anything. Specific to Highwater.',
  }),
  'console.schema.registry.url': text('', {
    pattern: /^(https?:\/\/[^\s@?#]+)?$/,
    wanted: 'an http or https URL without credentials, or nothing',
    doc: 'The schema registry from which the web console fetches Avro and Protobuf schemas. Specific to Highwater.',
  }),
  'log.flush.before.ack': choice('auto', ['auto', 'true', 'false'], {
    importance: 'HIGH',
    update: 'cluster-wide',
    doc: 'Default of the topic key flush.before.ack: whether records are on disk before they are acknowledged. Specific to Highwater.',
  }),
  'log.flush.journal.bytes': long(64 * 1024 * 1024, {
    min: 0,
    max: 2 ** 31,
    doc: 'Maximum size of the commit journal of each log directory; 0 disables it. The journal makes new records of many partitions durable with one flush. Specific to Highwater.',
  }),
  'log.dir.reserve.bytes': long(64 * 1024 * 1024, {
    min: 0,
    doc: 'Space that each log directory holds back, so that the node can start and delete data on a full disk; at most a sixteenth of the file system, and 0 holds none. Specific to Highwater.',
  }),
  'log.scrub.interval.ms': long(604_800_000, {
    min: -1,
    importance: 'MEDIUM',
    doc: 'Time between the starts of two scrubs; -1 disables them. A scrub reads and verifies all stored records in the background. Specific to Highwater.',
  }),
  'log.scrub.bytes.per.second': long(8_388_608, {
    min: 1024,
    doc: 'Maximum bytes per second that a scrub reads. Specific to Highwater.',
  }),
}

/** The metadata log on this node. */
export const metadataLogConfigs = {
  'metadata.log.max.record.bytes.between.snapshots': long(20_971_520, {
    min: 1,
    importance: 'HIGH',
    doc: 'Bytes of new metadata records after which a snapshot is written.',
  }),
  'metadata.log.max.snapshot.interval.ms': long(3_600_000, {
    min: 0,
    importance: 'HIGH',
    doc: 'Longest time between two snapshots while there are new metadata records; 0 disables this limit.',
  }),
  'metadata.log.segment.bytes': int(1_073_741_824, {
    min: 8_388_608,
    importance: 'HIGH',
    doc: 'Size of a segment of the metadata log.',
  }),
  'metadata.log.segment.ms': long(604_800_000, {
    importance: 'HIGH',
    doc: 'Age at which a segment of the metadata log is closed.',
  }),
  'metadata.max.retention.bytes': long(104_857_600, {
    importance: 'HIGH',
    doc: 'Size of metadata log and snapshots beyond which old ones are deleted.',
  }),
  'metadata.max.retention.ms': long(604_800_000, {
    importance: 'HIGH',
    doc: 'Age at which old snapshots and segments of the metadata log are deleted.',
  }),
  'metadata.max.idle.interval.ms': int(500, {
    min: 0,
    importance: 'LOW',
    doc: 'Idle time after which the active controller writes a no-op record to show progress; 0 disables this. A single voter never writes one.',
  }),
  'server.max.startup.time.ms': long(INT64_MAX, {
    min: 0,
    internal: true,
    doc: 'Maximum time that the start of a node may take.',
  }),
}
