/**
 * Connects the console to the brokers of a secured cluster with the permissions of one user. See
 * server/connections/impersonation.ts.
 */
import type { FetchJson, Io, Network, TlsClientOptions } from '#foundation/io'
import { HttpCallRequest, HttpCallResponse } from '#kafka/protocol/extensions'
import { readClientSasl } from '#kafka/security/sasl'
import { ClusterClient, parseBootstrap } from '#client'
import type { Address, ClientIo } from '#client'

/** How the node connects to brokers. Plain data, because it moves to the worker thread. */
export interface BrokerLink {
  /** This node's inter-broker listener, or the private port of a standalone node. */
  readonly address: Address
  readonly tls: TlsClientOptions | null
  /** Kafka's client keys for the node's login. */
  readonly sasl: Readonly<Record<string, string | undefined>> | null
  /** Empty, except for the private port. */
  readonly secret: string
}

export interface User {
  readonly principal: string
  readonly clientHost: string
  readonly link: BrokerLink
}

export class UserLink {
  readonly #io: ClientIo
  readonly #security: ClusterClient['security']
  readonly #address: Address
  /** A connection answers in order, so each call of a route borrows a client of its own. */
  readonly #idle: ClusterClient[] = []
  readonly #timeoutMs: number

  constructor(io: Io, { principal, clientHost, link }: User, timeoutMs: number) {
    const { address, tls, sasl, secret } = link
    // Metadata names a standalone node's public listener, which the console cannot log in to.
    const network: Network =
      secret === ''
        ? io.network
        : { ...io.network, connect: (to) => io.network.connect({ ...to, ...address }) }
    this.#io = { ...io, network, fetchJson: this.callRoute }
    this.#security = {
      tls,
      sasl: sasl && readClientSasl((key) => sasl[key], io),
      actsFor: { principal, clientHost, secret },
    }
    this.#address = address
    this.#timeoutMs = timeoutMs
  }

  newClient(): ClusterClient {
    return new ClusterClient(
      this.#io,
      [this.#address],
      this.#timeoutMs,
      'highwater-console',
      this.#security,
    )
  }

  /** Calls an HTTP route of a broker through its Kafka port, which the URL names. */
  readonly callRoute: FetchJson = async (url, timeoutMs, method = 'GET') => {
    const [, host = '', path = ''] = /^http:\/\/([^/]+)(.*)$/.exec(url) ?? []
    const client = this.#idle.pop() ?? this.newClient()
    try {
      const node = await client.at(parseBootstrap(host)[0] as Address)
      const { status, body } = await node.send(
        HttpCallRequest,
        HttpCallResponse,
        { method, path },
        { timeoutMs },
      )
      const value: unknown = JSON.parse(body.toString())
      if (status === 200) return value
      throw new Error((value as { error: string }).error)
    } finally {
      this.#idle.push(client)
    }
  }

  async close(): Promise<void> {
    await Promise.all(this.#idle.splice(0).map((client) => client.close()))
  }
}
