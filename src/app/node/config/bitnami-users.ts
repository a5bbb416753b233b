/**
 * Reads SASL users from the environment variables of Bitnami's image, and turns them into listener
 * settings (`kafka_configure_server_jaas` in `libkafka.sh` of bitnami/containers). Unlike that
 * image, a node has no default user or password.
 */
import { BrokerSettings, checkBrokerConfigs, listenerPrefix, planListeners } from '#kafka/metadata'
import { formatJaas, JAAS_FILE_PROPERTY, jaasKeyOf, usesSasl } from '#kafka/security/sasl'
import type { BitnamiUsers, Environment, Login } from './server-properties.ts'

/** The variables of each role: its users, and their passwords. Each may end in `_FILE`. */
const VARIABLES = {
  clients: ['KAFKA_CLIENT_USERS', 'KAFKA_CLIENT_PASSWORDS'],
  brokers: ['KAFKA_INTER_BROKER_USER', 'KAFKA_INTER_BROKER_PASSWORD'],
  controllers: ['KAFKA_CONTROLLER_USER', 'KAFKA_CONTROLLER_PASSWORD'],
} as const

const MECHANISMS_KEY = 'sasl.enabled.mechanisms'
const MODULES = {
  PLAIN: 'org.apache.kafka.common.security.plain.PlainLoginModule',
  'SCRAM-SHA-256': 'org.apache.kafka.common.security.scram.ScramLoginModule',
  'SCRAM-SHA-512': 'org.apache.kafka.common.security.scram.ScramLoginModule',
} as const

/**
 * Reads the roles whose every user has a password. `names` are their variables. The others stay
 * keys, which the node refuses or warns of.
 */
export function readBitnamiUsers(
  environment: Environment,
  readText: (path: string) => string,
): { users: BitnamiUsers | undefined; names: ReadonlySet<string> } {
  const valueOf = (name: string): string => {
    const path = environment[`${name}_FILE`]
    try {
      return path ? readText(path).replace(/[\r\n]+$/, '') : (environment[name] ?? '')
    } catch {
      return ''
    }
  }
  const names = new Set<string>()
  const loginsOf = (role: keyof typeof VARIABLES): Login[] => {
    const [users = [], passwords = []] = VARIABLES[role]
      .map(valueOf)
      .map((text) => (role === 'clients' ? text.split(/[\s,;]/) : [text]).filter(Boolean))
    if (users.length === 0 || users.length !== passwords.length) return []
    for (const name of VARIABLES[role]) names.add(name).add(`${name}_FILE`)
    return users.map((user, index) => [user, passwords[index] ?? ''])
  }
  const users = {
    clients: loginsOf('clients'),
    brokers: loginsOf('brokers'),
    controllers: loginsOf('controllers'),
  }
  return { users: names.size === 0 ? undefined : users, names }
}

export interface UserSettings {
  /** Mechanisms and JAAS entries. The user's own keys win. */
  readonly defaults: ReadonlyMap<string, string>
  /** By user. */
  readonly scramPasswords: ReadonlyMap<string, string>
  readonly warnings: readonly string[]
}

/** What lets the users in on each SASL listener. As in the image, a JAAS file replaces the entries. */
export function settingsOfUsers(
  users: BitnamiUsers | undefined,
  given: ReadonlyMap<string, string>,
  javaProperties: ReadonlyMap<string, string>,
): UserSettings {
  const defaults = new Map<string, string>()
  const scramPasswords = new Map<string, string>()
  // The caller reports the errors. Settings that have some cannot be read.
  if (users === undefined || checkBrokerConfigs(given).errors.length > 0)
    return { defaults, scramPasswords, warnings: [] }
  defaults.set(MECHANISMS_KEY, Object.keys(MODULES).join())
  const settings = new BrokerSettings(new Map([...defaults, ...given]))
  const { protocols, listeners, controllerNames, interBrokerName } = planListeners(settings).plan
  const used = new Set([...listeners.map(({ name }) => name), ...controllerNames])
  const saslNames = [...used].filter((name) => usesSasl(protocols.get(name)))
  const addEntry = (
    name: string,
    mechanism: string,
    own: readonly Login[],
    others: readonly Login[],
  ): void => {
    if (!isForPasswords(mechanism) || javaProperties.has(JAAS_FILE_PROPERTY)) return
    const options = new Map<string, string>()
    for (const [user, password] of own) options.set('username', user).set('password', password)
    for (const [user, password] of mechanism === 'PLAIN' ? [...others, ...own] : [])
      options.set(`user_${user}`, password)
    defaults.set(jaasKeyOf(name, mechanism), formatJaas({ module: MODULES[mechanism], options }))
  }
  for (const name of saslNames) {
    if (controllerNames.includes(name)) {
      if (users.controllers.length === 0) continue
      const mechanism = settings.get('sasl.mechanism.controller.protocol')
      defaults.set(`${listenerPrefix(name)}${MECHANISMS_KEY}`, mechanism)
      addEntry(name, mechanism, users.controllers, [])
      continue
    }
    const own = name === interBrokerName ? users.brokers : []
    const mechanisms = settings.getForListener(name, MECHANISMS_KEY)
    for (const mechanism of mechanisms) addEntry(name, mechanism, own, users.clients)
    if (!mechanisms.some(isScram)) continue
    const scramOwn = isScram(settings.get('sasl.mechanism.inter.broker.protocol')) ? own : []
    for (const login of [...users.clients, ...scramOwn]) scramPasswords.set(...login)
  }
  if (saslNames.length > 0) return { defaults, scramPasswords, warnings: [] }
  const warning =
    "Ignoring the users in the variables of bitnami's image: no listener has SASL as its protocol"
  return { defaults: new Map(), scramPasswords, warnings: [warning] }
}

function isForPasswords(mechanism: string): mechanism is keyof typeof MODULES {
  return Object.hasOwn(MODULES, mechanism)
}

function isScram(mechanism: string): boolean {
  return mechanism.startsWith('SCRAM')
}
