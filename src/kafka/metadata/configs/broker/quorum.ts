import { bool, int, list } from '../definition.ts'

/** The quorum of controllers that keeps the metadata log. */
export const quorumConfigs = {
  'cluster.join': list([], {
    importance: 'HIGH',
    origin: 'Highwater',
    doc: 'The machines of the cluster, as host or host:port (default 9092), beginning with the one that has the data. node.id is the position in this list, or the id in an entry id@host. The node listens there, and its controller on the next port. With empty directories it joins the others, and never begins a cluster.',
  }),
  'controller.quorum.voters': list([], {
    importance: 'HIGH',
    doc: 'The voters of a static quorum, as id@host:port. Leave it unset if the voters are stored in the metadata log.',
  }),
  'controller.quorum.bootstrap.servers': list([], {
    importance: 'HIGH',
    doc: 'Addresses, as host:port, at which a starting node looks for the quorum.',
  }),
  'controller.listener.names': list(null, {
    importance: 'HIGH',
    doc: 'Names of the listeners that controllers use. Brokers talk to the first one and must not have it among their own.',
  }),
  'controller.quorum.election.timeout.ms': int(1000, {
    min: 0,
    importance: 'HIGH',
    doc: 'Time without a leader after which a voter begins an election, and for which it waits for votes. Each wait is random, up to twice this time. If it is not set, the first wait after a start is shorter.',
  }),
  'controller.quorum.fetch.timeout.ms': int(2000, {
    min: 0,
    importance: 'HIGH',
    doc: 'Time without a successful fetch after which a voter stands for election. A leader resigns if no majority has fetched for 1.5 times as long.',
  }),
  'controller.quorum.election.backoff.max.ms': int(1000, {
    min: 0,
    importance: 'HIGH',
    doc: 'Longest wait before a failed election is tried again.',
  }),
  'controller.quorum.append.linger.ms': int(25, {
    min: 0,
    doc: 'How long the leader gathers records before it forces them to disk together.',
  }),
  'controller.quorum.request.timeout.ms': int(2000, {
    min: 0,
    doc: 'How long a node of the quorum waits for an answer.',
  }),
  'controller.quorum.retry.backoff.ms': int(20, {
    min: 0,
    importance: 'LOW',
    doc: 'Wait before a failed request within the quorum is sent again.',
  }),
  'controller.quorum.fetch.max.bytes': int(1_048_576, {
    min: 1,
    importance: 'LOW',
    doc: 'Maximum bytes of the metadata log in one response to a follower.',
  }),
  'controller.quorum.fetch.snapshot.max.bytes': int(1_048_576, {
    min: 1,
    importance: 'LOW',
    doc: 'Maximum bytes of a metadata snapshot in one response to a follower.',
  }),
  'controller.quorum.auto.join.enable': bool(false, {
    importance: 'LOW',
    doc: 'Lets a controller that is not a voter add itself to the quorum once it has caught up.',
  }),
  'controller.socket.timeout.ms': int(30_000, {
    doc: 'How long a broker waits on a connection to a controller.',
  }),
}
