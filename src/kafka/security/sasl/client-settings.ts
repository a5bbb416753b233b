/**
 * Reads the SASL mechanism and credentials of a client or a node, from Java's keys or librdkafka's.
 */
import type { Io } from '#foundation/io'
import type { KeyLookup } from '#kafka/metadata'
import type { ClientSasl } from '#kafka/rpc'
import { SecurityConfigError } from '../config-error.ts'
import type { NamedFileIo } from '../named-file.ts'
import { readJaas, readMechanism, refuseCustomClass } from './keys.ts'
import { bearerClient } from './oauth/bearer.ts'
import { readTokenSource } from './oauth/token-source.ts'
import { plainClient } from './plain.ts'
import { scramMechanism } from './scram-keys.ts'
import { scramClient } from './scram.ts'

export type LoginIo = NamedFileIo & Pick<Io, 'clock' | 'entropy' | 'pbkdf2' | 'fetchText'>

const EXTENSION = 'extension_'

/**
 * @param jaasKey the name of the JAAS entry in error messages
 * @throws SecurityConfigError
 */
export function readClientSasl(
  given: KeyLookup,
  io: LoginIo,
  jaasKey = 'sasl.jaas.config',
): ClientSasl {
  const settings: Record<string, string | undefined> = {}
  const lookup: KeyLookup = (key) => (settings[key] = given(key))
  const mechanism = readMechanism(
    'sasl.mechanism',
    (lookup('sasl.mechanism') ?? lookup('sasl.mechanisms'))?.toUpperCase(),
  )
  refuseCustomClass(lookup, 'sasl.login.class')
  refuseCustomClass(lookup, 'sasl.login.callback.handler.class')
  refuseCustomClass(lookup, 'sasl.client.callback.handler.class')
  const text = lookup('sasl.jaas.config')
  const jaas = text === undefined ? new Map<string, string>() : readJaas(jaasKey, text)
  if (mechanism === 'OAUTHBEARER') {
    refuseCustomClass(lookup, 'sasl.oauthbearer.jwt.retriever.class')
    const tokens = readTokenSource(lookup, jaas, io)
    const extensions = [...jaas]
      .filter(([name]) => name.startsWith(EXTENSION))
      .map(([name, value]) => `${name.slice(EXTENSION.length)}=${value}`)
      .concat(lookup('sasl.oauthbearer.extensions')?.match(/[^\s,][^,]*/g) ?? [])
    const httpAuthorization = async (): Promise<string> => `Bearer ${await tokens()}`
    return { ...bearerClient(tokens, extensions), user: null, settings, httpAuthorization }
  }
  const user = jaas.get('username') ?? lookup('sasl.username') ?? ''
  const password = jaas.get('password') ?? lookup('sasl.password') ?? ''
  if (user === '' || password === '') {
    throw new SecurityConfigError(
      `Cannot log in with ${mechanism}: wanted username="..." and password="..." in ${jaasKey}${jaasKey === 'sasl.jaas.config' ? ', or sasl.username and sasl.password' : ''}`,
    )
  }
  const scram = scramMechanism(mechanism)
  return {
    ...(scram === undefined ? plainClient(user, password) : scramClient(scram, user, password, io)),
    user,
    settings,
    httpAuthorization: async () => `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}`,
  }
}
