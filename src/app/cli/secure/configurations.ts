/** Generates the text of the server and client configuration files that `highwater secure` writes. */
import { join } from 'node:path'
import { escapeValue } from 'properties-file/escape'
import { isLoopback } from '#foundation/io'
import { replicationSettings } from '../local-cluster/plan.ts'
import { addressOf, ADMIN } from './plan.ts'
import type { Ports, SecureNode, SecurePlan } from './plan.ts'

export const ADMIN_MECHANISM = 'SCRAM-SHA-512'
const SCRAM_MODULE = 'org.apache.kafka.common.security.scram.ScramLoginModule required'

/** Java and librdkafka have different keys, and kcat refuses the keys that it does not know. */
export interface ClientConfiguration {
  readonly java: string
  readonly kcat: string
}

/** Where a client finds its files, and the `host:port` of the listeners that take its login. */
export interface ClientTarget {
  readonly directory: string
  readonly servers: readonly string[]
}

export function clientTarget({ directory, nodes }: SecurePlan, port: keyof Ports): ClientTarget {
  return { directory, servers: nodes.map((node) => addressOf(node, port)) }
}

export function serverProperties({ directory, nodes }: SecurePlan, node: SecureNode): string {
  // A public name may belong to a NAT or a proxy, so such a node listens on all interfaces.
  const bound = isLoopback(node.host) ? node : { ...node, host: '' }
  const voters = nodes.map((voter) => `${voter.id}@${addressOf(voter, 'controllerPort')}`)
  const replication = replicationSettings(nodes.length).map((pair) => pair.join('='))
  return `process.roles=broker,controller
node.id=${node.id}
controller.quorum.voters=${voters.join(',')}
log.dirs=${pathValue(directory, 'data', node.name)}
http.listener=127.0.0.1:${node.httpPort}
${replication.join('\n')}

# Everything below is about security. You can paste it into your own configuration.

# SASL_SSL is for clients with a password. SSL is for brokers and for clients with a certificate.
listeners=${listenersOf(bound)}
advertised.listeners=${listenersOf(node)}
listener.security.protocol.map=SASL_SSL:SASL_SSL,SSL:SSL,CONTROLLER:SSL
inter.broker.listener.name=SSL
controller.listener.names=CONTROLLER

ssl.keystore.type=PEM
ssl.keystore.location=${pathValue(directory, node.name, 'node.pem')}
ssl.truststore.type=PEM
ssl.truststore.location=${pathValue(directory, node.name, 'ca.pem')}
listener.name.ssl.ssl.client.auth=required
listener.name.controller.ssl.client.auth=required

sasl.enabled.mechanisms=SCRAM-SHA-256,SCRAM-SHA-512
listener.name.sasl_ssl.scram-sha-256.sasl.jaas.config=${SCRAM_MODULE};
listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config=${SCRAM_MODULE};

# Everybody except the super users needs an ACL.
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:${ADMIN};User:CN=${ADMIN};${nodes.map(({ name }) => `User:CN=${name}`).join(';')}
`
}

/** The password must need no escapes. */
export function passwordClient(target: ClientTarget, password: string): ClientConfiguration {
  const { java, kcat } = connection(target, 'SASL_SSL')
  return {
    java: `${java}
sasl.mechanism=${ADMIN_MECHANISM}
sasl.jaas.config=${SCRAM_MODULE} username="${ADMIN}" password="${password}";
`,
    kcat: `${kcat}
sasl.mechanism=${ADMIN_MECHANISM}
sasl.username=${ADMIN}
sasl.password=${password}
`,
  }
}

/** `keyStore` is relative to the target's directory. */
export function certificateClient(target: ClientTarget, keyStore: string): ClientConfiguration {
  const { java, kcat } = connection(target, 'SSL')
  const path = join(target.directory, keyStore)
  return {
    java: `${java}
ssl.keystore.type=PEM
ssl.keystore.location=${pathValue(path)}
`,
    kcat: `${kcat}
ssl.key.location=${path}
ssl.certificate.location=${path}
`,
  }
}

function connection({ directory, servers }: ClientTarget, protocol: string): ClientConfiguration {
  const ca = join(directory, 'ca.pem')
  // Before version 2.0, librdkafka checks the host name only if it is told to.
  const common = `bootstrap.servers=${servers.join(',')}
security.protocol=${protocol}
ssl.endpoint.identification.algorithm=https`
  return {
    java: `${common}\nssl.truststore.type=PEM\nssl.truststore.location=${pathValue(ca)}`,
    kcat: `${common}\nssl.ca.location=${ca}`,
  }
}

function listenersOf(node: SecureNode): string {
  return [
    `SASL_SSL://${addressOf(node, 'kafkaPort')}`,
    `SSL://${addressOf(node, 'sslPort')}`,
    `CONTROLLER://${addressOf(node, 'controllerPort')}`,
  ].join(',')
}

/** Java reads a properties file as Latin-1, so all characters outside ASCII are escaped too. */
function pathValue(...parts: string[]): string {
  return escapeValue(join(...parts), true)
}
