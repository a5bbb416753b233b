/** The types of the data and calls that a program and its node's worker thread exchange. */
import type { Addresses, Ports, Sharing } from '../address-file/format.ts'
import type { LogLine } from './api.ts'
import type { NodeErrorCode } from './errors.ts'

export interface Setup {
  readonly data: string | undefined
  readonly config: string | undefined
  /** As `key=value`. */
  readonly settings: readonly string[]
  /** The working directory at the call, from which all relative paths start. */
  readonly cwd: string | null
  readonly wantsLog: boolean
  /** Absent unless the node is shared. */
  readonly sharing?: Sharing
  /** The thread checks the settings, and ends without a node. */
  readonly isCheckOnly?: true
}

/** An error loses its class and its code on the way to another thread. */
export interface Failure {
  readonly code: NodeErrorCode
  readonly error: Error
}

export interface Serving {
  readonly at: Addresses
  readonly ports: Ports
}

/** What the node's thread tells the program. */
export interface ProgramSide {
  log(line: LogLine): void
  serving(serving: Serving): void
  degraded(failure: Failure): void
  /** The last call. The node has stopped, or has not started. */
  stopped(failure: Failure | null): void
}

/** What the program tells the node's thread. */
export interface NodeSide {
  stop(): void
}
