/** What passes between a program and the thread of its node. */
import type { EmbeddedNode, LogLine } from './api.ts'
import type { NodeErrorCode } from './errors.ts'

export interface Setup {
  readonly data: string | undefined
  readonly config: string | undefined
  /** As `key=value`. */
  readonly settings: readonly string[]
  readonly wantsLog: boolean
}

/** An error loses its class and its code on the way to another thread. */
export interface Failure {
  readonly code: NodeErrorCode
  readonly error: Error
}

export type Addresses = Pick<EmbeddedNode, 'addresses' | 'httpUrl' | 'schemaRegistryUrl'>

/** What the node's thread tells the program. */
export interface ProgramSide {
  log(line: LogLine): void
  serving(at: Addresses): void
  degraded(failure: Failure): void
  /** The last call. The node has stopped, or has not started. */
  stopped(failure: Failure | null): void
}

/** What the program tells the node's thread. */
export interface NodeSide {
  stop(): void
}
