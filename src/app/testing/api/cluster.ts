/** The public types of a cluster and its options. */
import type { Socket } from 'node:net'
import type { Answer, AnswerFilter, Broker, ClusterNode, CutSide, Fault, Outage } from './faults.ts'
import type { ClientRequest, Config, Group, RequestFilter, Topic } from './observing.ts'
import type { AclRule, ClientSettings, SaslOptions, SocketFactory } from './security.ts'

/** Milliseconds, or a number with a unit: `'500 ms'`, `'30 s'`, `'5 minutes'`, `'1 hour'`, `'8 days'`. */
export type Duration = number | string

export interface TopicOptions {
  /** Default: the brokers' `num.partitions`, which is 1. */
  readonly partitions?: number
  /** Default: the brokers' `default.replication.factor`, which is their number, at most 3. */
  readonly replicationFactor?: number
  readonly config?: Config
}

/** Topic names, or options by topic name. */
export type Topics = readonly string[] | Readonly<Record<string, TopicOptions>>

export interface ClusterOptions {
  /** Default 3, at most 26. Their ids are 1, 2, 3 and so on. */
  readonly brokers?: number
  /** Default 1, at most 9. They are separate nodes, with the ids 101, 102 and so on. */
  readonly controllers?: number
  /** Given to the brokers in turn. Default: each has its own rack, `a`, `b`, `c` and so on. */
  readonly racks?: readonly string[]
  /** Created at the start, and again by `reset()`. */
  readonly topics?: Topics
  /**
   * The configuration of every node, or a function that returns it for a node id. It cannot set ids,
   * roles, listeners, racks or directories. By default, internal topics have one partition, dead
   * letters are on, brokers time out after 2 s, and groups rebalance without delay.
   */
  readonly config?: Config | ((nodeId: number) => Config)
  /** `close()` copies the nodes' files from memory into a new folder in this directory. */
  readonly dir?: string
  /** `tcp` (default): free ports on 127.0.0.1. `memory`: no ports; clients use `socketFactory` or `connect`. */
  readonly transport?: 'tcp' | 'memory'
  /** The port of broker 1. Broker 2 has the next one, and so on. Default: free ports. */
  readonly port?: number
  /** Clients must log in. `true` makes only the user `admin`. See `settingsFor()`. */
  readonly sasl?: boolean | SaslOptions
  /**
   * Clients must use TLS, and trust `ca`. See `settingsFor()`. The certificate is for 127.0.0.1 and
   * localhost. It cannot be combined with `http` or `transport: 'memory'`.
   */
  readonly tls?: boolean
  /** Users other than `admin` may do only what these rules, or later ACLs, allow. Turns on `sasl`. */
  readonly acls?: boolean | readonly AclRule[]
  /** Gives each broker an HTTP port, with metrics and the web console. Default false. */
  readonly http?: boolean
  /** Runs the schema registry, at `schemaRegistryUrl`. Needs `transport: 'tcp'`. Default false. */
  readonly schemaRegistry?: boolean
  /** The limit of every wait. Default: 4 s; 30 s on an existing Kafka; 60 s in a simulation. */
  readonly timeoutMs?: number
  /** What `close()` does about connections that clients left open. Default `warn`. */
  readonly openConnections?: 'warn' | 'throw' | 'ignore'
  /**
   * The bootstrap servers of an existing Kafka to use, or false to always start a cluster.
   * Default: the environment variable HIGHWATER_TEST_BOOTSTRAP.
   *
   * There, `brokers`, `controllers` and `racks` have no effect, and clients must disconnect before a
   * `reset()`. A group is deleted only if the test has named it in `group()`, it did not exist at the
   * start, and it reads only this run's topics.
   */
  readonly existing?: string | false
}

export interface MoveOptions {
  /** Default 0. */
  readonly partition?: number
  /** The new leader, or its id. Default: a follower that is in sync, or else another broker. */
  readonly to?: Broker | number
}

export interface BrokerOptions {
  /** Default: the next one, as for the first brokers. */
  readonly rack?: string
}

export interface ClusterTime {
  /** The brokers' time, in milliseconds since 1970. It includes all skipped time. */
  now(): number
  /**
   * Moves the brokers' time forward. Resolves when retention, compaction, and the expiry of
   * offsets, sessions, locks and transactions have run. Connected consumers stay in their groups.
   *
   * - Compaction includes the newest records if one skip is as long as the topic's `segment.ms` or
   *   `max.compaction.lag.ms`.
   * - Clients' clocks do not skip, so a batch that is stamped within five minutes of the real time
   *   gets the skipped time added.
   * - A skip closes no idle connection, and may miss an expiry whose check interval you have raised.
   */
  skip(duration: Duration): Promise<void>
}

/** A connection that a client had not closed when the cluster was closed. */
export interface OpenConnection {
  /** Null if the client has sent no id. */
  readonly clientId: string | null
  readonly broker: number
  /** The API of its last request, such as `Fetch`; null if it has sent none. */
  readonly lastRequest: string | null
}

export interface CloseReport {
  readonly openConnections: readonly OpenConnection[]
}

export interface TestCluster extends AsyncDisposable {
  /** `host:port,host:port,…`, for `bootstrap.servers`. */
  readonly bootstrap: string
  /** The same addresses as an array. */
  readonly addresses: string[]
  /** The folder that `close()` fills; null without the option `dir`. */
  readonly dir: string | null
  /** The certificate that clients must trust, in PEM; null without the option `tls`. */
  readonly ca: string | null
  /**
   * Works while any broker runs. With `sasl` it needs a user's password, and with `tls` it is HTTPS.
   * Null without the option `schemaRegistry`.
   */
  readonly schemaRegistryUrl: string | null

  /** The options with which a client connects: addresses, TLS, and the login of `user`, by default `admin`. */
  settingsFor<Client extends keyof ClientSettings>(
    client: Client,
    user?: string,
  ): ClientSettings[Client]
  topic(name: string): Topic
  group(id: string): Group
  /** Resolves when every running broker knows the topics. */
  createTopics(topics: Topics): Promise<void>
  /**
   * Ends all faults, deletes the topics, the groups and their settings, and creates the initial topics
   * again. Clients may stay connected: it resolves when their consumers read the new, empty topics.
   * The schema registry keeps its schemas, because serializers remember their ids. Brokers, their
   * settings, users, ACLs, transactional ids and skipped time stay too.
   *
   * A consumer that assigns its own partitions must seek to the start. With `groupProtocol:
   * 'consumer'`, give each client of `@platformatic/kafka` its own `clientId`, or one may stop reading.
   */
  reset(): Promise<void>
  /** Ends the cluster and its faults. Further calls return the same result. */
  close(): Promise<CloseReport>

  // On an existing Kafka, everything below throws NEEDS_OWN_CLUSTER.

  readonly brokers: readonly Broker[]
  readonly controllers: readonly ClusterNode[]
  readonly time: ClusterTime
  broker(id: number): Broker
  /** The current leader of a partition, by default of partition 0. Throws if it has none. */
  leaderOf(topic: string, partition?: number): Broker
  /** The broker that coordinates a group now. Throws if there is none. */
  coordinatorOf(group: string): Broker
  /** Makes another broker lead a partition, and returns it. One without a replica takes the old leader's. */
  moveLeader(topic: string, options?: MoveOptions): Promise<Broker>
  /** Starts a broker with the next id. It has no replicas yet. */
  addBroker(options?: BrokerOptions): Promise<Broker>
  /** Moves a broker's replicas to the others, stops it and unregisters it. Throws if they cannot take them. */
  removeBroker(broker: Broker | number): Promise<void>
  /** The last 10,000 requests of clients, oldest first. The library's own are left out. */
  requests(filter?: RequestFilter): ClientRequest[]
  /**
   * Lets no bytes pass between the two sides. Connections stay open and silent. A follower stays in
   * sync until it misses a record. The library's own reads and writes are not affected.
   */
  cut(one: CutSide, other: CutSide): Fault
  /**
   * Cuts the power of some nodes, by default of all. They lose what they have not flushed. Unlike a
   * real power cut, it closes the clients' connections.
   */
  powerCut(
    target?: ClusterNode | readonly ClusterNode[] | { readonly rack: string },
  ): Promise<Outage>
  /**
   * Answers the next matching requests of an API, such as `Produce`, with an error, late or never.
   *
   * Errors work for the requests of producers, consumers and transactions, and for CreateTopics and
   * DeleteTopics. Except for Produce and Metadata, they refuse the whole request. To make a member
   * of a consumer or share group rejoin, answer its heartbeat with `FENCED_MEMBER_EPOCH`.
   *
   * `Produce` includes the commits of a replicated log. Those to a job queue's shared state count only
   * if the filter names its topic.
   */
  answer(api: string, filter: AnswerFilter, answer: Answer): Fault
  /** Ends all faults, starts all stopped nodes, and lets the replicas catch up. */
  heal(): Promise<void>
  /** Like `net.connect`, but in memory. Connects to the first broker by default. */
  readonly connect: (address?: { readonly host: string; readonly port: number }) => Socket
  /** Lets kafkajs connect in memory. */
  readonly socketFactory: SocketFactory
}
