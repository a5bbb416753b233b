/**
 * Advertises this machine's name for listeners without a host, and warns of advertised addresses
 * that nobody can reach.
 */
import type { Io, Telemetry } from '#foundation/io'
import { isLoopback, NetworkError } from '#foundation/io'
import type { Listener, ListenerPlan } from '#kafka/metadata'
import type { NodeConfig } from './node-config.ts'

/**
 * Advertises this machine's name for listeners without a host (ListenerInfo in Apache Kafka). If
 * the name does not resolve, Apache refuses to start; this node warns and uses `localhost`.
 */
export async function withOwnName(io: Io, config: NodeConfig): Promise<NodeConfig> {
  const { listeners, controllerEndpoints } = config
  const { advertised } = listeners
  if (![...advertised, ...controllerEndpoints].some(({ host }) => host === '')) return config
  const ownName = await findOwnName(io)
  const named = <T extends { host: string }>(them: readonly T[]): T[] =>
    them.map((each) => (each.host === '' ? { ...each, host: ownName } : each))
  return {
    ...config,
    listeners: { ...listeners, advertised: named(advertised) },
    controllerEndpoints: named(controllerEndpoints),
  }
}

async function findOwnName({ network, telemetry }: Io): Promise<string> {
  try {
    return await network.ownName()
  } catch (error) {
    if (!(error instanceof NetworkError)) throw error
    const message = `${error.message}. Others are told 'localhost', which only clients on this machine can use: set advertised.listeners, or give the name an address`
    telemetry.log('warn', 'listener.unnamed', message)
    return 'localhost'
  }
}

/** @param local names of the listeners to which only this machine can connect */
export function warnOfUnreachable(
  telemetry: Telemetry,
  { listeners, advertised }: ListenerPlan,
  local: ReadonlySet<string>,
): void {
  for (const { name, host, port } of advertised) {
    if (!local.has(name) || isLoopback(host)) continue
    const own = listeners.find((listener) => listener.name === name) as Listener
    const message = `Clients on other machines cannot connect to listener ${name}: they are told ${host}:${port}, but it is open on ${own.host} alone, which is this machine. Unless something here forwards connections to it, make sure that it demands SASL or client certificates, and then bind it to an address that they reach`
    telemetry.log('warn', 'listener.unreachable', message, { listener: name })
  }
}
