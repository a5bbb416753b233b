/**
 * Determines whether a node's Kafka listeners require authentication, and whether its HTTP port
 * must therefore refuse anonymous users. The node's HTTP ports demand a login as the listeners do.
 */
import { isLoopback } from '#foundation/io'
import type { Listener } from '#kafka/metadata'
import { httpAddress } from './config/node-config.ts'
import type { NodeCore } from './node-core.ts'

/** For each of the broker's Kafka listeners: whether its clients must prove who they are. */
export function loginDemands(core: NodeCore): boolean[] {
  return brokerListeners(core).map((listener) => demandsLogin(core, listener))
}

/**
 * True if an HTTP port beyond loopback would show strangers what the Kafka listeners keep from
 * them. An open listener between brokers does not count: a firewall usually hides it.
 */
export function closesHttpPort(core: NodeCore): boolean {
  const { settings, isBroker, listeners: plan } = core.config
  const address = httpAddress(settings)
  if (address === null || isLoopback(address.host)) return false
  if (settings.get('http.allow.anonymous')) return false
  const listeners = isBroker ? brokerListeners(core) : plan.listeners
  const open = listeners.filter((listener) => !demandsLogin(core, listener))
  const isHidden = ({ name, host }: Listener): boolean =>
    name === plan.interBrokerName || isLoopback(host)
  return open.length < listeners.length && open.every(isHidden)
}

function brokerListeners({ config }: NodeCore): Listener[] {
  const { listeners, controllerNames } = config.listeners
  return listeners.filter(({ name }) => !controllerNames.includes(name))
}

function demandsLogin({ security }: NodeCore, { name, securityProtocol }: Listener): boolean {
  if (securityProtocol !== 'SSL') return securityProtocol !== 'PLAINTEXT'
  return security.tls.server(name).options.clientAuth === 'required'
}
