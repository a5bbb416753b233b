/** How a node secures its listeners and its connections to other nodes. */
import { LogLimiter, NetworkError } from '../../io/index.ts'
import type { Io, Network, TlsNetwork } from '../../io/index.ts'
import { listenerPrefix } from '../../metadata/index.ts'
import type { Listener } from '../../metadata/index.ts'
import type { ClientSecurity } from '../../rpc/index.ts'
import { usesTls } from '../../security/tls/index.ts'
import type { ListenerAddress } from '../../server/index.ts'
import type { NodeConfig } from '../config/node-config.ts'
import { NodeSasl } from './node-sasl.ts'
import { NodeTls } from './node-tls.ts'
import { ignoresClientAuth } from './tls-sides.ts'
import type { TlsUse } from './tls-sides.ts'

const LOG_EVERY_MS = 60_000

export interface NodeSecurity {
  readonly tls: NodeTls
  readonly sasl: NodeSasl
  /** For the inter-broker listener of other brokers. */
  readonly toBrokers: ClientSecurity
  /** For the first of `controller.listener.names`. */
  readonly toControllers: ClientSecurity
  /** One of the node's own listeners, with its security settings. */
  secured(listener: Listener): ListenerAddress
}

/** Before anything connects or listens, add each of {@link tlsUses} to `tls`. */
export function nodeSecurity(io: Io, config: NodeConfig): NodeSecurity {
  const { interBrokerName, controllerNames } = config.listeners
  const tls = new NodeTls(io, config.settings)
  const sasl = new NodeSasl(io, config)
  const towards = (name: string): ClientSecurity => ({
    sasl: sasl.client(name),
    get tls() {
      return tls.client(name)
    },
  })
  return {
    tls,
    sasl,
    toBrokers: towards(interBrokerName),
    toControllers: towards(controllerNames[0] ?? ''),
    secured: ({ name, host, port, securityProtocol: protocol }) => ({
      name,
      host,
      port,
      security: {
        protocol,
        tls: usesTls(protocol) ? tls.server(name) : null,
        sasl: sasl.server(name),
      },
    }),
  }
}

/** The listener names for which this node needs certificates. */
export function tlsUses({ listeners: plan, isBroker, standsAlone }: NodeConfig): TlsUse[] {
  const targets = standsAlone ? [] : [plan.controllerNames[0], isBroker && plan.interBrokerName]
  return [...plan.protocols].flatMap(([name, protocol]) => {
    const listens = plan.listeners.some((listener) => listener.name === name)
    const connects = targets.includes(name)
    return usesTls(protocol) && (listens || connects) ? { name, protocol, listens, connects } : []
  })
}

/** Keys that look as if they protected a listener, but do not. One line each. */
export function listenerKeyWarnings(config: NodeConfig): string[] {
  const prefixes = [...config.listeners.protocols.keys(), 'http'].map(listenerPrefix)
  const strays = [...config.properties.keys()]
    .filter((key) => key.startsWith('listener.name.') && !prefixes.some((it) => key.startsWith(it)))
    .map((key) => `Ignoring ${key}: wanted the name of a listener, in lower case`)
  const withoutClientAuth = tlsUses(config)
    .filter((use) => use.listens && ignoresClientAuth(use, config.settings))
    .map(
      ({ name }) =>
        `Ignoring ssl.client.auth on the SASL_SSL listener ${name}: to ask for client certificates there, set ${listenerPrefix(name)}ssl.client.auth`,
    )
  return [...strays, ...withoutClientAuth, ...unusedTlsWarnings(config)]
}

function unusedTlsWarnings(config: NodeConfig): string[] {
  const keys = [...config.properties.keys()].filter((key) => /(^|\.)ssl\./.test(key))
  const usesHttps = config.settings.get('http.listener')?.startsWith('https:')
  if (keys.length === 0 || usesHttps || tlsUses(config).length > 0) return []
  return [`Ignoring ${keys.join(', ')}: no listener uses SSL or SASL_SSL`]
}

/** Logs failed TLS handshakes with other nodes, because the code that connects retries silently. */
export function loggingTlsFailures({ network, telemetry, clock }: Io): Network {
  const { tls } = network
  if (tls === undefined) return network
  const limiter = new LogLimiter(telemetry, clock, LOG_EVERY_MS)
  const connect: TlsNetwork['connect'] = (to, options) =>
    tls.connect(to, options).catch((error: unknown) => {
      if (error instanceof NetworkError && error.code === 'TLS') {
        limiter.log('warn', 'tls.connect.failed', error.message, {}, `${to.host}:${to.port}`)
      }
      throw error
    })
  return { ...network, tls: { ...tls, connect } }
}
