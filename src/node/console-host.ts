/** What a node gives to the web console that it serves. */
import type { ConsoleHost } from '../console/index.ts'
import type { NodeCore } from './node-core.ts'
import type { RunningNode } from './running-node.ts'

/** @param listeners gives the bound Kafka listeners, or the reason why the node is not ready */
export function consoleHost(
  { io, config, identity, logs, metadata }: NodeCore,
  http: ConsoleHost['http'],
  listeners: () => RunningNode['kafka'] | string,
): ConsoleHost {
  const { settings } = config
  const httpName = (settings.get('http.listener') ?? '').trim().replace(/:\d+$/, '')
  const ownNames = [httpName, ...config.listeners.advertised.map(({ host }) => host)]
  return {
    rules: { access: settings.get('console.access'), boundHost: http.host, ownNames },
    telemetry: io.telemetry,
    http: reachable(http),
    registryUrl: settings.get('console.schema.registry.url') || null,
    broker() {
      if (!config.isBroker) return "this node is only a controller; open a broker's console"
      const kafka = listeners()
      if (typeof kafka === 'string') return `this node is not ready: ${kafka}`
      const { image } = metadata
      return { nodeId: identity.nodeId, kafka: kafka.map(reachable), logs, image, clock: io.clock }
    },
  }
}

/** Null if this node serves no console. */
export function consoleUrl({ config }: NodeCore, http: RunningNode['http']): string | null {
  const isOn = config.isBroker && config.settings.get('console.access') !== 'off'
  if (http === null || !isOn) return null
  const { host, port } = reachable(http)
  return `http://${host.includes(':') ? `[${host}]` : host}:${port}/`
}

/** A port that is bound to all addresses is reached over loopback. */
function reachable({ host, port }: ConsoleHost['http']): ConsoleHost['http'] {
  return { host: ['', '0.0.0.0', '::'].includes(host) ? 'localhost' : host, port }
}
