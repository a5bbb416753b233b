import type { TlsClientOptions } from '../io/index.ts'

/** How we connect to a node. Read it for each connection, because certificates can be replaced. */
export interface ClientSecurity {
  /** Null: plain text. */
  readonly tls: TlsClientOptions | null
}
