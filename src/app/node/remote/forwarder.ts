/**
 * Passes a client's request on to the active controller, in an Envelope with the client's principal
 * (KIP-590).
 */
import type { Message } from '#kafka/codec'
import {
  decodeResponse,
  encodePrincipal,
  encodeRequest,
  EnvelopeRequest,
  EnvelopeResponse,
  errorCodes,
  openResponse,
} from '#kafka/protocol'
import { RpcError } from '#kafka/rpc'
import { addressBytes } from '#kafka/security'
import type { RequestInfo } from '#broker/controller'
import { hasNotControllerError } from '#broker/server'
import type { ControllerChannel } from './controller-channel.ts'

/** Timeout for requests that carry none. */
const TIMEOUT_MS = 30_000
/** Caps the client's timeout, as Apache Kafka's brokers do (BrokerServer). */
const TIMEOUT_MS_MAX = 60_000
const LENGTH_SIZE = 4
/** Stands in for the client's address in the node's own requests. */
const NO_ADDRESS = Buffer.from([0, 0, 0, 0])

export interface Forwarded<D, T, A> {
  readonly request: Message<unknown, D>
  readonly response: Message<T, unknown>
  readonly body: D
  readonly info: RequestInfo
  /** Total timeout, including the wait for a controller; default 30 s, at most 60 s. */
  readonly timeoutMs?: number
  /** Runs the request on the local controller, which refuses it if it is not active. */
  readonly here: () => Promise<A>
}

export class Forwarder {
  readonly #channel: ControllerChannel
  readonly #isHere: () => boolean

  /** @param isHere whether the active controller is in this process */
  constructor(channel: ControllerChannel, isHere: () => boolean) {
    this.#channel = channel
    this.#isHere = isHere
  }

  async forward<D, T, A>(forwarded: Forwarded<D, T, A>): Promise<A | T> {
    if (this.#isHere()) {
      const answer = await forwarded.here()
      // If the controller lost its leadership during the request, ask its successor.
      if (!hasNotControllerError(answer)) return answer
    }
    const { request, response, body, info, timeoutMs = 0 } = forwarded
    try {
      const { errorCode, responseData } = await this.#channel.ask({
        request: EnvelopeRequest,
        response: EnvelopeResponse,
        body: {
          requestData: unframed(request, body, info),
          requestPrincipal: encodePrincipal(info.session.principal),
          clientHostAddress: addressBytes(info.session.clientHost ?? '') ?? NO_ADDRESS,
        },
        // A client with timeout 0 does not want to wait, but the request must still be sent.
        timeoutMs: timeoutMs > 0 ? Math.min(timeoutMs, TIMEOUT_MS_MAX) : TIMEOUT_MS,
      })
      if (errorCode === errorCodes.NONE && responseData !== null) {
        return decodeResponse(response, info.apiVersion, openResponse(responseData))
      }
    } catch (error) {
      if (!(error instanceof RpcError)) throw error
    }
    return forwarded.here()
  }
}

/** Header and body as they would go over a connection, without the length in front. */
function unframed<D>(request: Message<unknown, D>, body: D, info: RequestInfo): Buffer {
  const header = { correlationId: 0, clientId: info.clientId ?? null }
  return Buffer.concat(encodeRequest(request, info.apiVersion, header, body)).subarray(LENGTH_SIZE)
}
