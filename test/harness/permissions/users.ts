/** A node with an authorizer, where users log in with PLAIN and the anonymous user is the admin. */
import assert from 'node:assert/strict'
import type { NodeConnection } from '#kafka/rpc'
import type { Settings } from '../broker.ts'
import { ask, errorsIn } from './requests.ts'

/** `host:port` by listener name. The listeners of the users need a login. */
export type Listeners = Readonly<
  Record<'PLAINTEXT' | 'CONTROLLER' | 'USERS' | 'CONTROLLERUSERS', string>
>

export function securedSettings(listeners: Partial<Listeners>, users: readonly string[]): Settings {
  const entries = users.map((user) => `user_${user}="secret"`).join(' ')
  const jaas = `org.apache.kafka.common.security.plain.PlainLoginModule required ${entries};`
  const addresses = Object.entries(listeners).map(([name, address]) => `${name}://${address}`)
  return {
    listeners: addresses.join(','),
    'advertised.listeners': addresses.join(','),
    'controller.listener.names': 'CONTROLLER,CONTROLLERUSERS',
    'listener.security.protocol.map':
      'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,USERS:SASL_PLAINTEXT,CONTROLLERUSERS:SASL_PLAINTEXT',
    'sasl.enabled.mechanisms': 'PLAIN',
    'listener.name.users.plain.sasl.jaas.config': jaas,
    'listener.name.controllerusers.plain.sasl.jaas.config': jaas,
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS',
    'offsets.topic.num.partitions': '1',
    'transaction.state.log.num.partitions': '1',
    'share.coordinator.state.topic.num.partitions': '1',
  }
}

export async function logIn(connection: NodeConnection, user: string): Promise<NodeConnection> {
  await ask(connection, 'SaslHandshake', { mechanism: 'PLAIN' })
  const authBytes = Buffer.from(`\0${user}\0secret`)
  assert.deepEqual(errorsIn(await ask(connection, 'SaslAuthenticate', { authBytes })), [])
  return connection
}
