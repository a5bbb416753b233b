/** Reads the SASL settings of one listener. */
import type { Io } from '#foundation/io'
import { listenerPrefix } from '#kafka/metadata'
import type { BrokerSettings } from '#kafka/metadata'
import { SecurityConfigError } from '../config-error.ts'
import { JAAS_FILE_PROPERTY } from './jaas-file.ts'
import type { JaasFile, NamedJaas } from './jaas-file.ts'
import { readJaas, readMechanism, readSetting, refuseCustomClass } from './keys.ts'
import type { Mechanism, ServerStep } from './mechanism.ts'
import { bearerServer } from './oauth/bearer.ts'
import type { SigningKeys } from './oauth/signing-keys.ts'
import { readKeys, readTokenCheck } from './oauth/token-check.ts'
import type { TokenCheck } from './oauth/token-check.ts'
import { plainServer } from './plain.ts'
import type { PlainUsers } from './plain.ts'
import { scramMechanism } from './scram-keys.ts'
import type { ScramUsers } from './scram-users.ts'
import { scramServer } from './scram.ts'

/** A mechanism that a listener offers. */
export interface EnabledMechanism {
  readonly mechanism: Mechanism
  readonly firstStep: ServerStep
  /** `connections.max.reauth.ms`; Infinity if it is off. */
  readonly sessionMsMax: number
  readonly plainUsers?: PlainUsers
  readonly checkToken?: TokenCheck
  readonly signingKeys?: SigningKeys
}

export interface SaslSettings {
  readonly enabledMechanisms: readonly EnabledMechanism[]
  /** `sasl.server.max.receive.size` */
  readonly frameBytesMax: number
  /** `connection.failed.authentication.delay.ms` */
  readonly failureDelayMs: number
}

const USER = 'user_'

export function usesSasl(protocol: string | undefined): boolean {
  return protocol === 'SASL_PLAINTEXT' || protocol === 'SASL_SSL'
}

/** Nodes read a JAAS entry only under this key (JaasContext in Apache Kafka). */
export function jaasKeyOf(listenerName: string, mechanism: Mechanism): string {
  return `${listenerPrefix(listenerName)}${mechanism.toLowerCase()}.sasl.jaas.config`
}

/** The entry of a listener and mechanism. Its key wins over the file. Throws SecurityConfigError. */
export function jaasOf(
  listenerName: string,
  mechanism: Mechanism,
  settings: BrokerSettings,
  file: JaasFile,
): NamedJaas | null {
  const name = jaasKeyOf(listenerName, mechanism)
  const [entry] = settings.textsOf(name)
  return entry === undefined ? file.entryOf(listenerName) : { name, text: entry.text }
}

/**
 * Throws {@link SecurityConfigError}.
 *
 * @param previous the settings that these replace; the identity provider's keys are taken over
 */
export function readSaslSettings(
  listenerName: string,
  settings: BrokerSettings,
  io: Io,
  jaasFile: JaasFile,
  scramUsers: () => ScramUsers,
  previous?: SaslSettings,
): SaslSettings {
  const readOffer = (mechanism: Mechanism): EnabledMechanism => {
    const lookup = settings.lookup(listenerName, mechanism)
    refuseCustomClass(lookup, 'sasl.server.callback.handler.class')
    const jaas = readListenerJaas(listenerName, mechanism, settings, jaasFile)
    const reauthMs = readSetting(lookup, 'connections.max.reauth.ms')
    const common = { mechanism, sessionMsMax: reauthMs > 0 ? reauthMs : Infinity }
    const scram = scramMechanism(mechanism)
    if (scram !== undefined)
      return { ...common, firstStep: scramServer(scram, scramUsers, io.entropy) }
    if (mechanism === 'PLAIN') {
      const users = [...jaas].filter(([name]) => name.startsWith(USER))
      const plainUsers = new Map(
        users.map(([name, password]) => [name.slice(USER.length), password]),
      )
      return { ...common, plainUsers, firstStep: plainServer(plainUsers) }
    }
    refuseCustomClass(lookup, 'sasl.oauthbearer.jwt.validator.class')
    const previousOffer = previous?.enabledMechanisms.find((offer) => offer.mechanism === mechanism)
    const signingKeys = readKeys(lookup, io, previousOffer?.signingKeys)
    const checkToken = readTokenCheck(lookup, io, signingKeys)
    return { ...common, checkToken, signingKeys, firstStep: bearerServer(checkToken) }
  }
  const key = 'sasl.enabled.mechanisms'
  const names = new Set(settings.getForListener(listenerName, key))
  if (names.size === 0) throw new SecurityConfigError(`Cannot use ${key}: it is empty`)
  return {
    enabledMechanisms: [...names].map((name) => readOffer(readMechanism(key, name))),
    frameBytesMax: settings.getForListener(listenerName, 'sasl.server.max.receive.size'),
    failureDelayMs: settings.get('connection.failed.authentication.delay.ms'),
  }
}

function readListenerJaas(
  listenerName: string,
  mechanism: Mechanism,
  settings: BrokerSettings,
  file: JaasFile,
): ReadonlyMap<string, string> {
  const entry = jaasOf(listenerName, mechanism, settings, file)
  if (entry !== null) return readJaas(entry.name, entry.text)
  throw new SecurityConfigError(
    `Cannot offer ${mechanism} without ${jaasKeyOf(listenerName, mechanism)}, or a section KafkaServer in the JAAS file that KAFKA_OPTS names with -D${JAAS_FILE_PROPERTY}. A listener does not read sasl.jaas.config without this prefix`,
  )
}
