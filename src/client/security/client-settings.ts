/**
 * Finds a listener that offers SCRAM, and generates the configuration files with which a SCRAM
 * user's Kafka clients connect to it.
 */
import { BrokerSettings, planListeners } from '#kafka/metadata'
import type { Acl } from '#kafka/security/acls'
import { SCRAM_MECHANISMS, scramMechanism, usesSasl } from '#kafka/security/sasl'
import { formatAddress } from '../address.ts'
import type { ClusterClient } from '../cluster-client.ts'
import { wordsOf } from './rules.ts'
import { settingsOfBroker } from './setup.ts'

/** A listener that takes SCRAM logins. */
export interface ScramListener {
  readonly servers: readonly string[]
  readonly protocol: string
  readonly mechanisms: readonly string[]
  /** The certificates in PEM that a client must trust. Null if unknown. */
  readonly trusted: readonly string[] | null
}

/** The node has chosen a free port, which its settings do not show. */
const ANY_PORT = 0
const KEY_STORE_KEYS = ['ssl.keystore.type', 'ssl.keystore.location']

export const CA_FILE = 'ca.pem'

export const NO_SCRAM_LISTENER =
  "No listener offers SCRAM, so no Kafka client can log in as a user. 'highwater secure --init DIRECTORY' makes the files of a cluster with SCRAM, TLS and ACLs"

/**
 * A listener that offers SCRAM, if possible the one that this client has logged in to.
 * `none`: there is no such listener. `unknown`: the brokers' settings do not tell this user.
 */
export async function findScramListener(
  client: ClusterClient,
): Promise<ScramListener | 'none' | 'unknown'> {
  const { brokers } = await client.metadata([])
  const { sasl, tls, actsFor } = client.security ?? {}
  // A client that acts for somebody else comes through the listener between brokers.
  const own = sasl &&
    actsFor === undefined && {
      servers: brokers.map(formatAddress),
      protocol: tls ? 'SASL_SSL' : 'SASL_PLAINTEXT',
      mechanisms: [sasl.mechanism],
      trusted: tls?.trusted ?? null,
    }
  if (own && scramMechanism(sasl.mechanism) !== undefined) return own
  const told = await Promise.all(
    brokers.map(async ({ nodeId, host }) => {
      const values = await settingsOfBroker(client, nodeId)
      return values === null ? [] : [scramListenersOf(new BrokerSettings(values), host)]
    }),
  )
  if (told.flat().length === 0) return 'unknown'
  const all = told.flat(2)
  if (own) {
    const same = all.find(
      (it) =>
        own.servers.includes(it.server) || (it.port === ANY_PORT && it.protocol === own.protocol),
    )
    if (same !== undefined) return { ...own, mechanisms: same.mechanisms }
  }
  const [first] = all
  if (first === undefined) return 'none'
  if (first.port === ANY_PORT) return 'unknown'
  const servers = all.filter(({ name }) => name === first.name).map(({ server }) => server)
  // What lets this client trust its own listener also fits another one with the same certificate.
  const trusted = all.every((it) => it.sharesCertificate) ? (tls?.trusted ?? null) : null
  return { servers, protocol: first.protocol, mechanisms: first.mechanisms, trusted }
}

/** The listener between brokers comes last. `ownHost` stands in for an empty host. */
function scramListenersOf(settings: BrokerSettings, ownHost: string) {
  const { advertised, interBrokerName } = planListeners(settings).plan
  const keyStores = new Set(
    advertised.map(({ name }) => KEY_STORE_KEYS.map((key) => settings.lookup(name)(key)).join()),
  )
  return advertised
    .filter(({ securityProtocol }) => usesSasl(securityProtocol))
    .sort((a, b) => Number(a.name === interBrokerName) - Number(b.name === interBrokerName))
    .map(({ name, host, port, securityProtocol: protocol }) => {
      const offered = settings.lookup(name)('sasl.enabled.mechanisms')?.toUpperCase() ?? ''
      const mechanisms = SCRAM_MECHANISMS.map((it) => it.name).filter((it) => offered.includes(it))
      return {
        name,
        port,
        protocol,
        mechanisms,
        sharesCertificate: keyStores.size === 1,
        server: formatAddress({ host: host || ownHost, port }),
      }
    })
    .filter(({ mechanisms }) => mechanisms.length > 0)
}

export interface Login {
  readonly name: string
  readonly password: string
  /** Those for which the user has this password. */
  readonly mechanisms: readonly string[]
  /** The permissions that the user is given. They name the groups that the user may join. */
  readonly acls: readonly Acl[]
}

/** Texts of files. The first three hold the password. */
export interface ClientSettings {
  /** For Kafka's Java client and tools, and for `--command-config`. */
  readonly java: string
  /** For librdkafka and the clients that are built on it. */
  readonly librdkafka: string
  /** JSON for `new Kafka(...)`. It can hold no comment, so show {@link groupHints} beside it. */
  readonly kafkajs: string
  /** The text of {@link CA_FILE}, which librdkafka needs. Null without TLS, or if it is not known. */
  readonly ca: string | null
}

const UNKNOWN_LISTENER: ScramListener = {
  servers: ['HOST:PORT'],
  protocol: 'SASL_SSL',
  mechanisms: [],
  trusted: null,
}

/** @param caPath where the caller saves `ca`. Without it, a comment asks the user to do so. */
export function clientSettings(
  found: ScramListener | 'none' | 'unknown',
  { name, password, mechanisms, acls }: Login,
  caPath?: string,
): ClientSettings {
  const { servers, protocol, trusted, ...listener } =
    typeof found === 'string' ? UNKNOWN_LISTENER : found
  const usable = mechanisms.filter((it) => listener.mechanisms.includes(it))
  const mechanism = (usable.length > 0 ? usable : mechanisms).toSorted().at(-1)
  const common = [
    // Only a comment: producers warn of the setting, and a tool would join the service's group.
    ...groupHints(acls, 'group.id').map((it) => `# ${it}.`),
    ...(typeof found === 'string'
      ? ['# Fill in the address and protocol of a SCRAM listener.']
      : []),
    `bootstrap.servers=${servers.join()}`,
    `security.protocol=${protocol}`,
    `sasl.mechanism=${mechanism}`,
  ]
  const jaas = `org.apache.kafka.common.security.scram.ScramLoginModule required username=${quoted(name)} password=${quoted(password)};`
  const java = [...common, `sasl.jaas.config=${escaped(jaas)}`]
  const librdkafka = [...common, `sasl.username=${name}`, `sasl.password=${password}`]
  const isTls = protocol === 'SASL_SSL'
  const ca = isTls && trusted !== null ? trusted.join('\n') : null
  const store = 'ssl.truststore.type=PEM'
  // Before version 2.0, librdkafka checks the host name only if it is told to.
  if (isTls) librdkafka.push('ssl.endpoint.identification.algorithm=https')
  if (ca !== null) {
    java.push(store, `ssl.truststore.certificates=${escaped(ca)}`)
    // A value in kcat's file cannot hold the line ends of PEM.
    if (caPath === undefined) librdkafka.push(`# Save ${CA_FILE} where the client runs.`)
    librdkafka.push(`ssl.ca.location=${caPath ?? CA_FILE}`)
  } else if (isTls) {
    const hint = `# If a private CA signed the brokers' certificates, save its certificate as ${CA_FILE} and uncomment:`
    java.push(hint, `#${store}`, `#ssl.truststore.location=${CA_FILE}`)
    librdkafka.push(hint, `#ssl.ca.location=${CA_FILE}`)
  }
  const kafkajs = {
    brokers: servers,
    ssl: ca === null ? isTls : { ca },
    sasl: { mechanism: mechanism?.toLowerCase(), username: name, password },
  }
  return {
    java: `${java.join('\n')}\n`,
    librdkafka: `${librdkafka.join('\n')}\n`,
    kafkajs: `${JSON.stringify(kafkajs, null, 2)}\n`,
    ca,
  }
}

/**
 * One line for each group that these permissions name. `setting` is the client's word for the group
 * id.
 */
export function groupHints(acls: readonly Acl[], setting: string): string[] {
  return acls
    .map(wordsOf)
    .filter(({ type, resource }) => type === 'GROUP' && resource !== '*')
    .map(({ resource, pattern }, index) => {
      const lead = index === 0 ? 'In a consumer, set' : 'Or set'
      const prefix = pattern === 'PREFIXED' ? 'a name that starts with ' : ''
      return `${lead} ${setting} to ${prefix}${JSON.stringify(resource)}`
    })
}

/** A value in a JAAS entry. */
function quoted(text: string): string {
  return `"${text.replaceAll(/["\\]/g, '\\$&')}"`
}

/** A value in a properties file, which Java reads as Latin-1. */
function escaped(text: string): string {
  return text
    .replaceAll('\\', '\\\\')
    .replaceAll(/\r?\n/g, '\\n')
    .replaceAll(/[^ -~]/g, (it) => `\\u${it.charCodeAt(0).toString(16).padStart(4, '0')}`)
}
