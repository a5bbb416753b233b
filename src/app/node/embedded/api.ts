/** The public types of `highwater/node`. docs/guides/embedded-node.md is the manual. */
import type { NodeError } from './errors.ts'

export interface NodeOptions {
  /** The directory of the node's data, as `--data`. Default: `./data`. */
  readonly data?: string | undefined
  /** The path of a `server.properties`, as `--config`. */
  readonly config?: string | undefined
  /** Configuration keys, as `--set`. They win over `data` and the file. */
  readonly settings?: Readonly<Record<string, string | number | boolean | undefined>> | undefined
  /**
   * Lets several processes, or several calls in one, use the same directory. One of them runs the
   * node, and the others get its addresses. When it ends, another takes over on the same ports.
   *
   * A call whose settings or version differ from the running node's gets that node, and the warning
   * `node.shared.differs`. The settings of a node without `shared` cannot be compared. After all have
   * ended, the next node takes the same ports if they are free; a copy of the directory takes others.
   */
  readonly shared?: boolean | undefined
  /** Gets the node's log, from the level `info` up. Without it, the node writes nothing. */
  readonly onLog?: ((line: LogLine) => void) | undefined
  /**
   * Is told of a failure after the start: `FAILED` or `LOG_DIR_FAILED`, and with `shared` also
   * `ADDRESS_CHANGED` and the failure of a takeover, after which this call is no guest any more.
   * Without it, that error is an uncaught exception.
   */
  readonly onError?: ((error: NodeError) => void) | undefined
  /** Gives up a start that still waits, as for the other nodes of a cluster. It stops no running node. */
  readonly signal?: AbortSignal | undefined
}

export interface EmbeddedNode {
  /**
   * Where clients connect: the advertised `host:port` of the first listener for clients. Empty on a
   * node that is only a controller.
   */
  readonly addresses: string[]
  /** The port for health, metrics and the web console, as `http://127.0.0.1:PORT`. Null if it is off. */
  readonly httpUrl: string | null
  /** Null unless `schema.registry.listener` is set, for example to `127.0.0.1:0` for a free port. */
  readonly schemaRegistryUrl: string | null
  /** True while the node runs here. With `shared`, false on a guest until it has taken over. */
  readonly isHost: boolean
  /**
   * Stops the node cleanly. Nothing of it is alive afterwards, even if this rejects with `FAILED`.
   * After `onError` has got that code, it has nothing to do.
   *
   * With `shared` it ends only this call's use. The node goes on for all others, here or elsewhere.
   */
  close(): Promise<void>
  [Symbol.asyncDispose](): Promise<void>
}

export interface LogLine {
  readonly level: 'debug' | 'info' | 'warn' | 'error'
  /** A stable name, such as `log.repaired`. */
  readonly event: string
  readonly message: string
  readonly fields: Readonly<Record<string, string | number | boolean | null | undefined>>
}
