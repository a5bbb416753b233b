/**
 * Types of a listener's TLS and SASL setup. `node/` provides the values, and the server applies
 * them to connections.
 */
import type { TlsServerOptions } from '#foundation/io'
import type { SecurityProtocol } from '#kafka/metadata'
import type { SaslSettings } from './sasl/listener-settings.ts'
import type { LoginReport } from './sasl/login-report.ts'
import type { Mechanism } from './sasl/mechanism.ts'

export interface ListenerSecurity {
  readonly protocol: SecurityProtocol
  readonly tls: ListenerTls | null
  readonly sasl?: ListenerSasl | null
}

export interface ListenerTls {
  /** The current value. It changes when certificates are replaced. */
  readonly options: TlsServerOptions
  /** The principal of a verified certificate (DER). Null: no mapping rule matches. */
  principalOf(certificate: Buffer): string | null
}

export interface ListenerSasl {
  readonly report: LoginReport
  settings(): SaslSettings
  /** False while a starting node would judge by outdated credentials. */
  hasLoadedCredentials(mechanism: Mechanism): boolean
}
