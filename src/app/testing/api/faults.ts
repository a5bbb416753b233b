/** The public types of nodes and faults. */
import type { ErrorName } from '#kafka/protocol'
import type { RequestFilter } from './observing.ts'

/** Lasts until `end()`, the end of its `using` block, `heal()`, `reset()` or `close()`. */
export interface Fault extends Disposable {
  /** Does nothing if the fault has ended already. */
  end(): void
}

/** Nodes that are down. */
export interface Outage extends AsyncDisposable {
  /** Starts them again, as {@link ClusterNode.start} does. */
  end(): Promise<void>
}

export interface NodeDisk {
  /** Makes every flush take this long. */
  slow(options: { readonly flushMs: number }): Fault
  /** Makes every write fail for lack of space. */
  fill(): Fault
  /** Makes the next write or flush fail with an I/O error. The node then stops, as in production. */
  failNext(operation: 'write' | 'flush'): Fault
}

export type NodeState = 'starting' | 'running' | 'paused' | 'stopped'

/** A broker or a controller. */
export interface ClusterNode {
  readonly id: number
  readonly state: NodeState
  readonly disk: NodeDisk
  /** Like `kill -9`: the page cache survives. Resolves when the others have taken over, if they can. */
  kill(): Promise<Outage>
  /** Like SIGTERM: the node hands over its partitions and flushes its logs. */
  stop(): Promise<Outage>
  /** Starts a stopped node at its old address. Resolves when it serves and, if it can be, is in sync. */
  start(): Promise<void>
  /** Like SIGSTOP: connections stay open, and nothing answers. */
  pause(): Fault
  resume(): void
}

export interface Broker extends ClusterNode {
  readonly host: string
  readonly port: number
  /** `host:port` */
  readonly address: string
  /** `http://host:port`; null without the option `http`. */
  readonly httpUrl: string | null
  readonly rack: string
}

export type CutSide =
  | ClusterNode
  | readonly ClusterNode[]
  | 'brokers'
  | 'controllers'
  | 'clients'
  | 'all'

export interface AnswerFilter extends Omit<RequestFilter, 'api'> {
  /** How many requests get this answer. Default 1; `Infinity`: until the fault ends. */
  readonly times?: number
}

/** Kafka's name of an error, such as `NOT_ENOUGH_REPLICAS`. */
export type KafkaErrorName = Exclude<ErrorName, 'NONE'>

export type Answer =
  | KafkaErrorName
  | {
      /** The broker does not carry out the request, and the client gets this error. */
      readonly error?: KafkaErrorName
      /** The response is held back for this long. */
      readonly delayMs?: number
      /** The connection closes instead of delivering the response: a lost acknowledgement. */
      readonly disconnect?: boolean
    }
