/** The public types of logins, ACLs and client settings. */
import type { Socket } from 'node:net'

export type SaslMechanism = 'PLAIN' | 'SCRAM-SHA-256' | 'SCRAM-SHA-512'

export interface SaslOptions {
  /** The mechanism in `settingsFor()`. Default `PLAIN`. The brokers accept all three. */
  readonly mechanism?: SaslMechanism
  /** Passwords by user name. The user `admin` always exists, by default with `admin-secret`. */
  readonly users?: Readonly<Record<string, string>>
}

export type AclOperation =
  | 'all'
  | 'read'
  | 'write'
  | 'create'
  | 'delete'
  | 'alter'
  | 'describe'
  | 'describe-configs'
  | 'alter-configs'
  | 'cluster-action'
  | 'idempotent-write'
  | 'two-phase-commit'

/** What a user may do with one resource. A name that ends in `*` is a prefix. */
export interface AclRule {
  /** `*` is everybody. A user that `sasl` does not list gets the password `NAME-secret`. */
  readonly user: string
  readonly topic?: string
  readonly group?: string
  readonly transactionalId?: string
  readonly cluster?: true
  readonly allow?: readonly AclOperation[]
  readonly deny?: readonly AclOperation[]
}

/** Has the shape of the kafkajs option of the same name. */
export type SocketFactory = (options: {
  host: string
  port: number
  onConnect: () => void
}) => Socket

/** For each kind of client, the options with which it reaches the cluster. */
export interface ClientSettings {
  kafkajs: {
    brokers: string[]
    ssl?: { ca: string }
    sasl?:
      | { mechanism: 'plain'; username: string; password: string }
      | { mechanism: 'scram-sha-256'; username: string; password: string }
      | { mechanism: 'scram-sha-512'; username: string; password: string }
    /** Only on a cluster without ports. */
    socketFactory?: SocketFactory
  }
  /** @platformatic/kafka */
  platformatic: {
    bootstrapBrokers: string[]
    tls?: { ca: string }
    sasl?: { mechanism: SaslMechanism; username: string; password: string }
  }
  /** confluent-kafka-javascript, node-rdkafka, and the clients of other languages that wrap librdkafka. */
  librdkafka: {
    'bootstrap.servers': string
    'security.protocol': 'plaintext' | 'ssl' | 'sasl_plaintext' | 'sasl_ssl'
    'ssl.ca.pem'?: string
    'sasl.mechanism'?: SaslMechanism
    'sasl.username'?: string
    'sasl.password'?: string
  }
  /** `openQueue` of `highwater/queue`. With these, fake timers do not stop the queue. */
  queue: {
    brokers: string[]
    tls?: { ca: string }
    sasl?: { mechanism: SaslMechanism; username: string; password: string }
    /** The brokers' time, so that `time.skip` moves delays and pauses. Not on an existing Kafka. */
    now?: () => number
  }
  /** `openLog`, `openStateMachine` and `openStore` of `highwater/log/replicated`, also in `simulate`. Fake
   * timers do not stop these either, and `time.skip` moves a store's timers. */
  log: {
    brokers: string[]
    tls?: { ca: string }
    sasl?: { mechanism: SaslMechanism; username: string; password: string }
  }
}
