/** Reads `KAFKA_OPTS`, the options that Apache Kafka's start script passes to Java. */

export interface JavaOptions {
  /** What `-Dname=value` sets. A node uses these only for its JAAS file. */
  readonly properties: ReadonlyMap<string, string>
  readonly warnings: readonly string[]
}

/** Options whose loss an operator would notice, and what applies instead. Others only tune Java. */
const NOT_HONOURED: ReadonlyArray<readonly [RegExp, string]> = [
  [
    /^-Djavax\.net\.ssl\./,
    'stores come from ssl.keystore.* and ssl.truststore.*, and the CA of an identity provider from NODE_EXTRA_CA_CERTS',
  ],
  [
    /^-D(jdk\.(tls|certpath)\.|https\.(protocols|cipherSuites)|java\.security\.properties)/,
    'limit TLS with ssl.enabled.protocols and ssl.cipher.suites',
  ],
  [
    /^-D(com\.sun\.net\.ssl\.checkRevocation|com\.sun\.security\.enableCRLDP)/,
    'certificates are not checked for revocation',
  ],
  [
    /^-D(https?\.proxy|socksProxy|java\.net\.useSystemProxies)/,
    'the node does not use this proxy to reach an identity provider',
  ],
  [
    /^-Dorg\.apache\.kafka\.sasl\.oauthbearer\.allowed\./,
    'the node uses the URLs of its configuration, which no request can change',
  ],
  [
    /^-Dorg\.apache\.kafka\.(dis)?allowed\.login\.modules/,
    'limit logins with sasl.enabled.mechanisms',
  ],
  [/^-D(java|sun)\.security\.krb5\./, 'Highwater has no Kerberos'],
  [
    /^(-javaagent|-Dcom\.sun\.management\.jmxremote)/,
    'Highwater runs no Java agents and has no JMX. Its metrics are at /metrics of http.listener',
  ],
]

/** Splits at white space and keeps quotes, as the shell does for kafka-run-class.sh. */
export function readJavaOptions(text = ''): JavaOptions {
  const options = text.trim().split(/\s+/)
  const properties = new Map<string, string>()
  for (const option of options) {
    const [, name, value = ''] = /^-D([^=]+)=?(.*)$/.exec(option) ?? []
    if (name !== undefined) properties.set(name, value)
  }
  // Name the options without their values, which may be passwords.
  const names = [...new Set(options.map((option) => option.replace(/[=:].*/, '')))]
  const warnings = NOT_HONOURED.flatMap(([pattern, instead]) => {
    const found = names.filter((name) => pattern.test(name))
    return found.length === 0 ? [] : `Ignoring ${found.join(', ')} in KAFKA_OPTS: ${instead}`
  })
  return { properties, warnings }
}
