/** What a node gives to the web console that it serves. */
import type { ConsoleHost } from '../console/index.ts'
import type { HostRules } from '../security/http/index.ts'
import { httpAddress } from './config/node-config.ts'
import type { ConsoleUsers } from './security/console-users.ts'
import type { NodeCore } from './node-core.ts'
import type { RunningNode } from './running-node.ts'

/** @param listeners gives the bound Kafka listeners, or the reason why the node is not ready */
export function consoleHost(
  { io, config, identity, logs, metadata }: NodeCore,
  http: ConsoleHost['http'],
  users: ConsoleUsers | null,
  listeners: () => RunningNode['kafka'] | string,
): ConsoleHost {
  const { settings } = config
  return {
    rules: { access: settings.get('console.access'), ...hostRules({ config }, http) },
    telemetry: io.telemetry,
    http: reachable(http),
    ...(users && { link: () => users.link() }),
    registryUrl: settings.get('console.schema.registry.url') || null,
    broker() {
      if (!config.isBroker) return "this node is only a controller; open a broker's console"
      const kafka = listeners()
      if (typeof kafka === 'string') return `this node is not ready: ${kafka}`
      const { image } = metadata
      const plain = kafka.filter(({ name }) => config.listeners.protocols.get(name) === 'PLAINTEXT')
      return { nodeId: identity.nodeId, kafka: plain.map(reachable), logs, image, clock: io.clock }
    },
  }
}

export function hostRules(
  { config }: Pick<NodeCore, 'config'>,
  http: ConsoleHost['http'],
): HostRules {
  const { settings, listeners, controllerEndpoints } = config
  const names = [
    httpAddress(settings) ?? http,
    ...listeners.advertised,
    ...controllerEndpoints,
  ].map(({ host }) => host)
  return { boundHost: http.host, ownNames: [...names, ...settings.get('http.allowed.hosts')] }
}

/** Null if this node serves no console. */
export function consoleUrl({ config }: NodeCore, http: RunningNode['http']): string | null {
  const isOn = config.isBroker && config.settings.get('console.access') !== 'off'
  if (http === null || !isOn) return null
  const { host, port } = reachable(http)
  const scheme = httpAddress(config.settings)?.isTls ? 'https' : 'http'
  return `${scheme}://${host.includes(':') ? `[${host}]` : host}:${port}/`
}

/** A port that is bound to all addresses is reached over loopback. */
function reachable({ host, port }: ConsoleHost['http']): ConsoleHost['http'] {
  return { host: ['', '0.0.0.0', '::'].includes(host) ? 'localhost' : host, port }
}
