/**
 * Lets the web console of a secured node send requests to the brokers as its logged-in user, over
 * the inter-broker listener or a private loopback port. The protocol is in
 * `broker/server/connections/impersonation.ts`.
 */
import { present } from '#foundation/base'
import { endpointOf } from '#kafka/metadata'
import type { AuthenticatedHttpHandler } from '#broker/http'
import { withImpersonation } from '#broker/server'
import type { Broker, ListenerGroup } from '#broker/server'
import type { BrokerLink } from '#operations/console'
import { httpAddress } from './config/node-config.ts'
import { closesHttpPort } from './login-demands.ts'
import type { NodeCore } from './node-core.ts'

const SECRET_BYTES = 32

export class ConsoleUsers {
  readonly #core: NodeCore
  #httpHandler: AuthenticatedHttpHandler = () =>
    Response.json({ error: 'http.listener is off' }, { status: 404 })
  #clients: ListenerGroup<Broker> | null = null
  #privatePort: Promise<BrokerLink> | null = null

  private constructor(core: NodeCore) {
    this.#core = core
  }

  /** Null if the console can simply be an anonymous client of the plaintext inter-broker listener. */
  static of(core: NodeCore): ConsoleUsers | null {
    const { protocols, interBrokerName } = core.config.listeners
    const isPlain = (protocols.get(interBrokerName) ?? 'PLAINTEXT') === 'PLAINTEXT'
    // The console has no trust store for HTTPS, so it calls the routes through the Kafka port.
    const isHttps = httpAddress(core.config.settings)?.isTls
    const isOpen = isPlain && core.authorizer === null && !isHttps && !closesHttpPort(core)
    return isOpen ? null : new ConsoleUsers(core)
  }

  /** Sets the routes that consoles may call through the Kafka port. */
  serve(httpHandler: AuthenticatedHttpHandler): void {
    this.#httpHandler = httpHandler
  }

  /** Returns the broker's endpoint, extended to serve the consoles of the cluster. */
  extend(clients: ListenerGroup<Broker>): ListenerGroup<Broker> {
    this.#clients = clients
    return this.#core.config.standsAlone ? clients : { ...clients, middleware: this.#front({}) }
  }

  /** How the console connects now. Call it only while the broker serves. */
  async link(): Promise<BrokerLink> {
    const { config, metadata, identity, security } = this.#core
    if (config.standsAlone) return (this.#privatePort ??= this.#openPrivatePort())
    const own = metadata.image.cluster.broker(identity.nodeId)
    const endpoint = own && endpointOf(own, config.listeners.interBrokerName)
    if (endpoint === undefined)
      throw new Error('Cannot show the cluster: this broker is not registered')
    const { tls, sasl } = security.toBrokers
    return {
      address: { host: endpoint.host, port: endpoint.port },
      tls,
      sasl: sasl?.settings ?? null,
      secret: '',
    }
  }

  /** A standalone node has no credentials for its own listeners, so its console gets a port on loopback. */
  async #openPrivatePort(): Promise<BrokerLink> {
    const { io, config, server, teardown } = this.#core
    const secret = io.entropy.randomBytes(SECRET_BYTES).toString('hex')
    const listener = { name: config.listeners.interBrokerName, host: '127.0.0.1', port: 0 }
    const clients = present(this.#clients, 'The broker has not started')
    const opened = await server.open(
      { ...clients, listeners: [listener], middleware: this.#front({ secret }) },
      { deferUntilServing: false },
    )
    teardown.push(() => opened.close())
    const [port = 0] = opened.ports.values()
    return { address: { host: listener.host, port }, tls: null, sasl: null, secret }
  }

  #front(proof: { readonly secret?: string }): NonNullable<ListenerGroup['middleware']> {
    const { authorizer, config } = this.#core
    const { interBrokerName } = config.listeners
    const httpHandler: AuthenticatedHttpHandler = (...call) => this.#httpHandler(...call)
    return (next) => withImpersonation(next, { ...proof, authorizer, interBrokerName, httpHandler })
  }
}
