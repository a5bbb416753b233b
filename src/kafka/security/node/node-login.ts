/** Reads the credentials with which a node logs in to other nodes. */
import { LogLimiter } from '#foundation/io'
import type { Io } from '#foundation/io'
import type { ClientSasl } from '#kafka/rpc'
import { SecurityConfigError } from '../index.ts'
import {
  isPlainPassword,
  readJaas,
  jaasKeyOf,
  jaasOf,
  readClientSasl,
  readMechanism,
  scramMechanism,
} from '../sasl/index.ts'
import type { JaasFile, SaslSettings } from '../sasl/index.ts'
import type { SecuredNode } from './secured-node.ts'

const LOG_EVERY_MS = 60_000
const TO_BROKERS = 'sasl.mechanism.inter.broker.protocol'
const TO_CONTROLLERS = 'sasl.mechanism.controller.protocol'

/**
 * Returns null if the node never connects to a listener of this name.
 *
 * @param own the node's own listener of this name, if it has one
 * @throws SecurityConfigError
 */
export function readNodeLogin(
  io: Io,
  config: SecuredNode,
  jaasFile: JaasFile,
  name: string,
  own: SaslSettings | undefined,
): ClientSasl | null {
  const { listeners, isBroker, standsAlone } = config
  if (name === listeners.controllerNames[0] && !standsAlone)
    return read(io, config, jaasFile, name, TO_CONTROLLERS, own)
  if (name !== listeners.interBrokerName || !isBroker) return null
  try {
    return read(io, config, jaasFile, name, TO_BROKERS, own)
  } catch (error) {
    // A standalone node has no peers. Only its web console would use the login.
    if (standsAlone && error instanceof SecurityConfigError) return null
    throw error
  }
}

/** False if the listener would refuse this login. Only PLAIN's passwords can be compared here. */
export function acceptsLogin({ enabledMechanisms }: SaslSettings, login: ClientSasl): boolean {
  const { 'sasl.mechanism': mechanism, 'sasl.jaas.config': jaas = '' } = login.settings
  const offer = enabledMechanisms.find((it) => it.mechanism === mechanism)
  if (offer?.plainUsers === undefined) return offer !== undefined
  const password = readJaas('sasl.jaas.config', jaas).get('password') ?? ''
  return isPlainPassword(offer.plainUsers, login.user ?? '', password)
}

/**
 * Uses `first`, and changes to the other login after each failure. Nodes learn of a new password
 * one by one, and a node that was down meanwhile has it only in its file.
 */
export function inTurns(first: ClientSasl, second: ClientSasl): () => ClientSasl {
  const withFallback = (login: ClientSasl, other: () => ClientSasl): ClientSasl => ({
    ...login,
    onFailure(error) {
      current = other()
      login.onFailure?.(error)
    },
  })
  const preferred: ClientSasl = withFallback(first, () => withFallback(second, () => preferred))
  let current = preferred
  return () => current
}

function read(
  io: Io,
  { settings, isController }: SecuredNode,
  jaasFile: JaasFile,
  name: string,
  key: typeof TO_BROKERS | typeof TO_CONTROLLERS,
  own: SaslSettings | undefined,
): ClientSasl {
  const mechanism = readMechanism(key, settings.get(key))
  if (key === TO_CONTROLLERS && isController && scramMechanism(mechanism) !== undefined) {
    throw new SecurityConfigError(
      `Cannot set ${key} to ${mechanism} on a controller: SCRAM users are in the metadata log, which controllers cannot commit before they have logged in to each other. Use PLAIN, or client certificates (mTLS)`,
    )
  }
  if (own?.enabledMechanisms.every((offer) => offer.mechanism !== mechanism) === true) {
    throw new SecurityConfigError(
      `Cannot set ${key} to ${mechanism}: it is not in sasl.enabled.mechanisms`,
    )
  }
  const lookup = settings.lookup(name, mechanism)
  const jaas = jaasOf(name, mechanism, settings, jaasFile)
  const chosen: Record<string, string | undefined> = {
    'sasl.mechanism': mechanism,
    'sasl.jaas.config': jaas?.text,
  }
  const log = new LogLimiter(io.telemetry, io.clock, LOG_EVERY_MS)
  return {
    ...readClientSasl(
      (it) => chosen[it] ?? lookup(it),
      io,
      jaas?.name ?? jaasKeyOf(name, mechanism),
    ),
    // The code that connects retries silently.
    onFailure: ({ message }) => log.log('warn', 'sasl.login_failed', message, { listener: name }),
  }
}
