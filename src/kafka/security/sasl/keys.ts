/**
 * Reads and validates single SASL configuration keys, such as a mechanism or a JAAS entry. Each
 * function throws {@link SecurityConfigError}.
 */
import { withoutSecrets } from '#foundation/base'
import { brokerConfigs, parseConfig } from '#kafka/metadata'
import type {
  BrokerConfigName,
  BrokerConfigValue,
  ConfigDefinition,
  KeyLookup,
} from '#kafka/metadata'
import { SecurityConfigError } from '../config-error.ts'
import { parseJaas } from './jaas.ts'
import type { JaasEntry } from './jaas.ts'
import { MECHANISMS } from './mechanism.ts'
import type { Mechanism } from './mechanism.ts'

/** Apache Kafka's classes whose behaviour is built in, by the key that names them. */
const BUILT_IN = {
  'principal.builder.class': ['DefaultKafkaPrincipalBuilder'],
  'sasl.server.callback.handler.class': [
    'PlainServerCallbackHandler',
    'ScramServerCallbackHandler',
    'OAuthBearerValidatorCallbackHandler',
  ],
  'sasl.oauthbearer.jwt.validator.class': ['DefaultJwtValidator', 'BrokerJwtValidator'],
  'sasl.client.callback.handler.class': [
    'SaslClientCallbackHandler',
    'OAuthBearerSaslClientCallbackHandler',
  ],
  'sasl.login.callback.handler.class': ['OAuthBearerLoginCallbackHandler'],
  'sasl.login.class': ['DefaultLogin', 'OAuthBearerRefreshingLogin'],
  'sasl.oauthbearer.jwt.retriever.class': [
    'DefaultJwtRetriever',
    'ClientCredentialsJwtRetriever',
    'FileJwtRetriever',
  ],
}
const LOGIN_MODULES = ['PlainLoginModule', 'ScramLoginModule', 'OAuthBearerLoginModule']

function withoutKafkaPackage(className: string): string {
  return className.replace(/^org\.apache\.kafka\..*\./, '')
}

/** A custom class may refuse clients that we would accept, so it must not be ignored. */
export function refuseCustomClass(lookup: KeyLookup, key: keyof typeof BUILT_IN): void {
  const found = lookup(key)?.trim() ?? ''
  if (found === '' || BUILT_IN[key].includes(withoutKafkaPackage(found))) return
  throw new SecurityConfigError(
    `Cannot set ${key}: found '${withoutSecrets(found)}', but Highwater runs no Java classes. Built in are Apache Kafka's ${BUILT_IN[key].join(', ')}`,
  )
}

export function readSetting<K extends BrokerConfigName>(
  lookup: KeyLookup,
  key: K,
): BrokerConfigValue<K> {
  const definition = brokerConfigs[key] as ConfigDefinition
  const text = lookup(key)
  if (text === undefined) return definition.defaultValue as BrokerConfigValue<K>
  const parsed = parseConfig(key, definition, text)
  if (!parsed.ok) throw new SecurityConfigError(parsed.problem.message)
  return parsed.value as BrokerConfigValue<K>
}

export function readMechanism(key: string, text = 'GSSAPI'): Mechanism {
  const mechanism = MECHANISMS.find((name) => name === text.trim())
  if (mechanism !== undefined) return mechanism
  const found = text === 'GSSAPI' ? "GSSAPI (Kafka's default)" : `'${withoutSecrets(text)}'`
  throw new SecurityConfigError(
    `Cannot use ${key}: found ${found}, wanted one of ${MECHANISMS.join(', ')}`,
  )
}

/** Which of Apache Kafka's login modules the entry names. Refuses any other. */
export function loginModuleOf(key: string, { module }: JaasEntry): string {
  const name = withoutKafkaPackage(module)
  if (LOGIN_MODULES.includes(name)) return name
  throw new SecurityConfigError(
    `Cannot read ${key}: Highwater runs no Java classes. Built in are Apache Kafka's ${LOGIN_MODULES.join(', ')}`,
  )
}

/** Returns the options of a JAAS entry. */
export function readJaas(key: string, text: string): ReadonlyMap<string, string> {
  const refusal = (reason: string): Error =>
    new SecurityConfigError(`Cannot read ${key}: ${reason}`)
  const entry = parseJaas(text)
  if (typeof entry === 'string') throw refusal(entry)
  loginModuleOf(key, entry)
  for (const [name, value] of entry.options) {
    // Otherwise the placeholder itself would be the password.
    if (/^\$\{[\w.-]+:.*\}$/.test(value))
      throw refusal('it has a placeholder that none of config.providers has filled in')
    if (name.startsWith('ssl.'))
      throw refusal(
        "ssl.* options are not supported. Name the identity provider's CA in NODE_EXTRA_CA_CERTS",
      )
    if (name === 'tokenauth' && value === 'true')
      throw refusal('delegation tokens are not supported')
  }
  return entry.options
}
