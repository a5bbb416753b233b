/**
 * Assembles a node's TLS and SASL, for its listeners and its connections to other nodes, and keeps
 * them in step with the dynamic configuration.
 */
import { LogLimiter, NetworkError } from '#foundation/io'
import type { Io, Network, TlsNetwork } from '#foundation/io'
import type { BrokerSettings, Listener, MetadataImage } from '#kafka/metadata'
import type { ClientSecurity } from '#kafka/rpc'
import type { ListenerSecurity } from '../index.ts'
import { usesSasl } from '../sasl/index.ts'
import { usesTls } from '../tls/index.ts'
import { NodeSasl } from './node-sasl.ts'
import { NodeTls } from './node-tls.ts'
import type { FollowedMetadata, SecuredNode } from './secured-node.ts'
import { checkOwnPrincipals, warnOfRisks } from './start-checks.ts'
import { tlsUses } from './tls-sides.ts'

const LOG_EVERY_MS = 60_000

/** Call `load`, `follow` and `startServing` in this order. Bad settings throw SecurityConfigError. */
export class NodeSecurity {
  readonly tls: NodeTls
  readonly sasl: NodeSasl
  /** For the inter-broker listener of other brokers. */
  readonly toBrokers: ClientSecurity
  /** For the first of `controller.listener.names`. */
  readonly toControllers: ClientSecurity
  readonly #io: Io
  readonly #config: SecuredNode
  /** Settings from before this offset of the metadata log are older than those in use. */
  #recalledOffset = -1

  constructor(io: Io, config: SecuredNode) {
    this.#io = io
    this.#config = config
    this.tls = new NodeTls(io, config.settings, config.derivedListener)
    this.sasl = new NodeSasl(io, config)
    this.toBrokers = this.#towards(config.listeners.interBrokerName)
    this.toControllers = this.#towards(config.listeners.controllerNames[0] ?? '')
  }

  /** Reads and checks the certificates. Call it before anything connects or listens. */
  async load(): Promise<void> {
    const config = this.#config
    for (const use of tlsUses(config)) await this.tls.add(use)
    checkOwnPrincipals(this.#io.telemetry, config, (name) => {
      const protocol = config.listeners.protocols.get(name) ?? 'PLAINTEXT'
      return (usesSasl(protocol) ? this.sasl : this.tls).ownPrincipal(name)
    })
  }

  /**
   * A derived listener must serve the quorum before the node has caught up. So it starts with the
   * dynamic settings of the metadata on this disk; the file may have a password that was replaced.
   *
   * @param stored null if the disk cannot tell
   * @returns false if that listener must wait until the node serves
   */
  async recall(stored: MetadataImage | null, nodeId: number): Promise<boolean> {
    this.#recalledOffset = stored?.provenance.offsetLast ?? Infinity
    if (stored === null) return false
    const { configs } = stored
    const settings = this.#config.settings.withDynamic(
      configs.ofBroker(nodeId),
      configs.ofDefaultBroker(),
    )
    const problem = this.#update(settings) ?? (await this.tls.whyOutdated())
    if (problem === null) return true
    const message = `The controller listener serves nobody until this node has caught up. ${problem}`
    this.#io.telemetry.log('warn', 'config.ignored', message)
    return false
  }

  /** From now on the certificates and a derived listener follow the dynamic settings. */
  follow(metadata: FollowedMetadata): void {
    metadata.onChange(() => {
      if (metadata.offsetLast >= this.#recalledOffset) this.#update(metadata.settings)
    })
  }

  /** Call it when the node has caught up with the metadata log, before it serves clients. */
  async startServing(metadata: FollowedMetadata, clusterId: string): Promise<void> {
    this.#recalledOffset = -1
    this.#update(metadata.settings)
    if (this.tls.isUsed) await this.tls.startServing()
    this.sasl.startServing(metadata, clusterId)
    warnOfRisks(this.#io, this.#config, metadata, this.tls.certificates())
  }

  /** One of the node's own listeners, with its security settings. */
  secured({ name, host, port, securityProtocol: protocol }: Listener) {
    const tls = usesTls(protocol) ? this.tls.server(name) : null
    const security: ListenerSecurity = { protocol, tls, sasl: this.sasl.server(name) }
    return { name, host, port, security }
  }

  close(): void {
    this.sasl.close()
    this.tls.close()
  }

  #update(settings: BrokerSettings): string | null {
    this.tls.update(settings)
    return this.sasl.updateDerived(settings)
  }

  #towards(name: string): ClientSecurity {
    const { tls: certificates, sasl: logins } = this
    return {
      get sasl() {
        return logins.client(name)
      },
      get tls() {
        return certificates.client(name)
      },
    }
  }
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
