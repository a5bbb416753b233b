/** Fills in the listener addresses that the configuration leaves out. */
import type { Io, Telemetry } from '../../io/index.ts'
import { isLoopback, NetworkError } from '../../io/index.ts'
import type { Listener, ListenerPlan } from '../../metadata/index.ts'
import type { NodeConfig } from './node-config.ts'
import { mergeProperties } from './server-properties.ts'
import type { PropertySource } from './server-properties.ts'

/** Apache Kafka's default for `listeners` (SocketServerConfigs). */
const ALL_INTERFACES = 'PLAINTEXT://:9092'

/**
 * Merges all sources. If `advertised.listeners` is set without `listeners`, the node listens on all
 * interfaces, so that clients can reach it. With a value from the environment it uses the
 * advertised ports, as Apache Kafka's image does (docker/resources/common-scripts/configure).
 * Otherwise it uses Kafka's default port.
 */
export function allProperties(sources: readonly PropertySource[]): Map<string, string> {
  const merged = mergeProperties(sources)
  const key = 'advertised.listeners'
  const advertised = merged.get(key)?.trim() ?? ''
  if (merged.has('listeners') || advertised === '') return merged
  const source = sources.findLast(({ properties }) => properties.has(key))
  const listeners = source?.origin === 'environment' ? withoutHosts(advertised) : ALL_INTERFACES
  return merged.set('listeners', listeners)
}

function withoutHosts(listeners: string): string {
  return listeners.replaceAll(/:\/\/[^,]*:/g, '://:')
}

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
    const message = `Clients on other machines cannot connect to listener ${name}: they are told ${host}:${port}, but it is open on ${own.host} alone, which is this machine. Set listeners to ${name}://:${own.port}, unless something here forwards connections to it`
    telemetry.log('warn', 'listener.unreachable', message, { listener: name })
  }
}
