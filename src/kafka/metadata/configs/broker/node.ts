/**
 * Declares the broker keys for a node's identity and directories, its HTTP port and web console,
 * the schema registry, and the metadata log.
 */
import { INT64_MAX } from '#foundation/base'
import { bool, choice, int, list, long, password, text } from '../definition.ts'

/** Who the node is and where it keeps its data. */
export const nodeConfigs = {
  'node.id': int(null, {
    min: 0,
    importance: 'HIGH',
    doc: 'Id of this node, unique in the cluster and shared by all its roles. A single node without it takes the id of its data, or 1.',
  }),
  'broker.id': int(-1, {
    importance: 'HIGH',
    doc: 'The old name of node.id. If both are set, they must be equal.',
  }),
  'process.roles': list(null, {
    each: ['broker', 'controller'],
    nonEmpty: true,
    importance: 'HIGH',
    doc: 'What this process is: a broker, a controller, or both. Without it and without voters or bootstrap servers of a quorum, the node is a cluster of its own and formats itself.',
  }),
  'broker.rack': text(null, {
    doc: 'Name of the rack, room or zone of the broker. Replicas of a partition are spread over racks. If all brokers name one, three or more in all, flush.before.ack=auto trusts that they do not lose power together.',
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
    doc: 'Log directories that take no new replicas, or * for all. A broker whose log directories are all cordoned gets no new replicas. Needs metadata.version 4.3-IV0.',
  }),
  'log.dir.failure.timeout.ms': long(30_000, {
    min: 1,
    importance: 'LOW',
    doc: 'How long a broker whose log directory failed tries to tell the controller before it stops.',
  }),
  'initial.broker.registration.timeout.ms': int(60_000, {
    doc: 'How long a starting broker tries to register before it stops. The time counts from when it has the metadata, for which it waits without a limit.',
  }),
  'broker.heartbeat.interval.ms': int(2000, {
    doc: 'Time between two heartbeats of a broker to the active controller. While this and broker.session.timeout.ms have their defaults, it is 500 ms.',
  }),
  'broker.session.timeout.ms': int(9000, {
    doc: 'Time without a heartbeat after which the controller fences a broker and gives its partitions other leaders. Leaders use it too, to notice that they may have been replaced, so give all nodes the same value. If it is set, it takes the place of an unset failure.detector.timeout.ms.',
  }),
  'failure.detector.timeout.ms': int(2150, {
    min: 2000,
    origin: 'Highwater',
    doc: 'Time after which the controller fences a broker that is wholly silent. A leader waits three times as long for a follower that the controller still hears. Both times grow up to eightfold while nodes are slow. Give all nodes the same value.',
  }),
  'disk.step.aside.enable': bool(true, {
    origin: 'Highwater',
    doc: 'A node whose disk is full, hangs, or is much slower than those of its peers hands over what it leads and leaves the in-sync sets, where the others can do without it.',
  }),
  'controlled.shutdown.enable': bool(true, {
    doc: 'Hands leaderships over to other brokers before the broker stops.',
  }),
}

/** The HTTP port and the web console. */
export const httpConfigs = {
  'http.listener': text('127.0.0.1:9644', {
    importance: 'HIGH',
    origin: 'Highwater',
    doc: 'Address and port of health, metrics, administration and the web console; https:// in front turns TLS on, and empty switches it off.',
  }),
  'http.metrics.max.series': int(100_000, {
    min: 0,
    update: 'cluster-wide',
    origin: 'Highwater',
    doc: 'How many series a scrape of one node may have whose labels name a group, or the user, client id or address of a quota. Beyond that it has those that matter most, and highwater_metrics_omitted_series counts the others.',
  }),
  'http.allowed.hosts': list([], {
    origin: 'Highwater',
    doc: 'Further host names under which the HTTP port may be asked. If set, /metrics and /api check Host and Origin for every client, and not only for browsers.',
  }),
  'http.allow.anonymous': bool(false, {
    origin: 'Highwater',
    doc: 'Lets everybody who reaches the HTTP port read /metrics and /api, with the names and offsets of topics and groups, although the Kafka listeners ask for a login. A node with an authorizer always asks beyond loopback.',
  }),
  'console.access': choice('full', ['full', 'read', 'off'], {
    origin: 'Highwater',
    doc: 'What the web console may do: everything, only show, or nothing. Beyond loopback only a user who has logged in may see messages or change anything.',
  }),
  'console.schema.registry.url': text('', {
    pattern: /^(https?:\/\/[^\s@?#]+)?$/,
    wanted:
      'an http or https URL without credentials (they go into console.schema.registry.basic.auth.user.info), or nothing',
    origin: 'Highwater',
    doc: 'An outside schema registry, whose schemas the web console shows and decodes by. Without it, the console uses that of schema.registry.listener.',
  }),
  'console.schema.registry.basic.auth.user.info': password({
    origin: 'Highwater',
    doc: "The web console's login at the schema registry, as user:password.",
  }),
  'console.schema.registry.bearer.auth.token': password({
    origin: 'Highwater',
    doc: 'A token with which the web console logs in at the schema registry, instead of a user and a password.',
  }),
}

/** The built-in schema registry. */
export const registryConfigs = {
  'schema.registry.listener': text('', {
    importance: 'HIGH',
    origin: 'Highwater',
    doc: "Address and port at which a broker serves Confluent's Schema Registry API, such as 127.0.0.1:8081; https:// in front turns TLS on, with the certificates of the HTTP port. Empty switches it off.",
  }),
  'schema.registry.allow.anonymous': bool(false, {
    origin: 'Highwater',
    doc: 'Lets requests without a login use the schema registry of a node that has an authorizer, SASL or required client certificates. They have the permissions of User:ANONYMOUS.',
  }),
  'schema.registry.reserved.ids': text('', {
    origin: 'Highwater',
    update: 'per-broker',
    importance: 'LOW',
    doc: 'The schema registry sets this before it gives out ids, so that none is given out again after the topic _schemas is deleted. Do not change it.',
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
    doc: 'Size of metadata log and snapshots beyond which old ones are deleted. The newest snapshot always stays.',
  }),
  'metadata.max.retention.ms': long(604_800_000, {
    importance: 'HIGH',
    doc: 'Age at which old snapshots and segments of the metadata log are deleted.',
  }),
  'metadata.max.idle.interval.ms': int(5000, {
    min: 0,
    importance: 'LOW',
    doc: 'Idle time after which the active controller writes a no-op record to show progress; 0 disables this. A single voter never writes one. Apache Kafka writes one every 500 ms, and each costs every voter a flush.',
  }),
  'server.max.startup.time.ms': long(INT64_MAX, {
    min: 0,
    internal: true,
    doc: 'Maximum time that the start of a node may take.',
  }),
}
