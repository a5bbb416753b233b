/** The ways to log in. Each starts from a client file that `secure --init` wrote. */
import type { Settings } from '../../harness/broker.ts'
import type { IdentityProvider } from './identity-provider.ts'

/** Not a super user, so a login with the wrong principal is refused. */
export const USER = 'app'
export const PASSWORD = 'password-of-app'
export const METHODS = ['SSL', 'PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512', 'OAUTHBEARER'] as const
export type Method = (typeof METHODS)[number]

export interface Login {
  readonly java: Settings
  /** Clients without configuration keys take their options from these too. */
  readonly librdkafka: Settings
  /** For clients that do not ask the provider themselves. */
  readonly token: string
}

const PLAIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required'
const SCRAM = 'org.apache.kafka.common.security.scram.ScramLoginModule required'
const OAUTH = 'org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required'

/** What the nodes need in addition to their generated configuration. */
export const allMechanisms: Settings = {
  'sasl.enabled.mechanisms': METHODS.filter((method) => method !== 'SSL').join(','),
  'listener.name.sasl_ssl.plain.sasl.jaas.config': `${PLAIN} user_${USER}="${PASSWORD}";`,
  'listener.name.sasl_ssl.oauthbearer.sasl.jaas.config': `${OAUTH};`,
}

export function loginBy(
  method: Method,
  readFile: (name: string) => Settings,
  { token, tokenUrl }: IdentityProvider,
): Login {
  const extend = (file: string, java: Settings = {}, librdkafka: Settings = {}): Login => ({
    java: { ...readFile(`${file}.properties`), ...java },
    librdkafka: { ...readFile(`${file}.kcat.conf`), ...librdkafka },
    token,
  })
  if (method === 'SSL') return extend(`clients/${USER}`)
  if (method !== 'OAUTHBEARER') {
    const jaas = `${method === 'PLAIN' ? PLAIN : SCRAM} username="${USER}" password="${PASSWORD}";`
    return extend(
      'admin',
      { 'sasl.mechanism': method, 'sasl.jaas.config': jaas },
      { 'sasl.mechanism': method, 'sasl.username': USER, 'sasl.password': PASSWORD },
    )
  }
  const common = { 'sasl.mechanism': method, 'sasl.oauthbearer.token.endpoint.url': tokenUrl }
  return extend(
    'admin',
    {
      ...common,
      'sasl.jaas.config': `${OAUTH};`,
      'sasl.login.callback.handler.class':
        'org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler',
      'sasl.oauthbearer.client.credentials.client.id': USER,
      'sasl.oauthbearer.client.credentials.client.secret': PASSWORD,
    },
    {
      ...common,
      'sasl.oauthbearer.method': 'oidc',
      'sasl.oauthbearer.client.id': USER,
      'sasl.oauthbearer.client.secret': PASSWORD,
    },
  )
}
