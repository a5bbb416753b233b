/** The options with which a program names its cluster and logs in. */
export interface ConnectionOptions {
  /** Some brokers of the cluster, as `host:port`. */
  readonly brokers: string | readonly string[]
  /** True trusts the public CAs. Certificates and keys are PEM. */
  readonly tls?: boolean | TlsOptions | undefined
  readonly sasl?: SaslOptions | undefined
  /** Kafka's client properties `ssl.*` and `sasl.*`, for key stores and OAUTHBEARER. */
  readonly properties?: Readonly<Record<string, string>> | undefined
}

export interface TlsOptions {
  readonly ca?: string | Buffer | undefined
  readonly cert?: string | Buffer | undefined
  readonly key?: string | Buffer | undefined
}

export interface SaslOptions {
  readonly mechanism: 'PLAIN' | 'SCRAM-SHA-256' | 'SCRAM-SHA-512'
  readonly username: string
  readonly password: string
}
