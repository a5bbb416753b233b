/**
 * Envelope (58): a client's request that a broker forwards to the controller, with the client's
 * principal (KIP-590). The response holds either the encoded inner response, or an envelope-level
 * error code.
 */
import { WireError } from '#kafka/codec'
import type { Decoded } from '#kafka/codec'
import {
  decodePrincipal,
  decodeRequest,
  encodeResponse,
  EnvelopeApi,
  errorCodes,
} from '#kafka/protocol'
import type { EnvelopeRequest, RequestFrame } from '#kafka/protocol'
import { addressText } from '#kafka/security'
import { requireClusterAcl } from '../authorization.ts'
import { defineHandler } from '../handler.ts'
import type { Handler, RequestContext } from '../handler.ts'
import { hasNotControllerError } from '../not-controller.ts'
import type { ControllerServices } from '../services.ts'
import { validateRequest } from '../validate-request.ts'

const LENGTH_SIZE = 4
/** Sizes in bytes of an IPv4 and an IPv6 address. */
const ADDRESS_SIZES = [4, 16]

/** @param handlers the APIs that brokers may forward */
export function envelope(
  handlers: readonly Handler<ControllerServices>[],
): Handler<ControllerServices> {
  const byKey = new Map(handlers.map((handler) => [handler.api.key, handler]))
  return defineHandler(EnvelopeApi, {
    // The inner request is then authorized by the rule of its own API, with the client's principal.
    authorize: requireClusterAcl('CLUSTER_ACTION'),
    async handle(services: ControllerServices, request, context) {
      const refuse = (errorCode: number) => EnvelopeApi.refuse(request, errorCode)
      if (services.quorum.leaderId !== services.nodeId) return refuse(errorCodes.NOT_CONTROLLER)
      const unwrapped = unwrap(request)
      if (typeof unwrapped === 'number') return refuse(unwrapped)
      const { inner, principal, clientHost } = unwrapped
      const handler = byKey.get(inner.api.key)
      if (handler === undefined) return refuse(errorCodes.INVALID_REQUEST)
      const { apiVersion, clientId } = inner.header
      // Record `envelope` as the authentication method: the broker authenticated the client.
      const session = { ...context.session, principal, clientHost, authMethod: 'envelope' as const }
      const forwarded = { apiVersion, clientId: clientId ?? '', forwardedBy: context.clientId }
      const clientContext = { ...context, ...forwarded, session }
      const responseData = await handleForwarded(services, inner, handler, clientContext)
      if (typeof responseData === 'number') return refuse(responseData)
      return { errorCode: errorCodes.NONE, responseData }
    },
  })
}

interface ForwardedRequest {
  readonly inner: RequestFrame
  readonly principal: string
  readonly clientHost: string
}

/** Unpacks the envelope, or returns an error code if it is invalid. */
function unwrap(request: Decoded<typeof EnvelopeRequest>): ForwardedRequest | number {
  const { requestData, requestPrincipal, clientHostAddress } = request
  const principal = requestPrincipal === null ? null : decodePrincipal(requestPrincipal)
  if (principal === null) return errorCodes.PRINCIPAL_DESERIALIZATION_FAILURE
  if (!ADDRESS_SIZES.includes(clientHostAddress.length)) return errorCodes.INVALID_REQUEST
  const inner = decodeRequest(requestData)
  if (!inner.ok) return errorCodes.UNSUPPORTED_VERSION
  return { inner, principal, clientHost: addressText(clientHostAddress) }
}

/** Returns the response to the inner request, or an error code of the envelope. */
async function handleForwarded(
  services: ControllerServices,
  { api, version, header, body }: RequestFrame,
  handler: Handler<ControllerServices>,
  context: RequestContext,
): Promise<Buffer | number> {
  let decoded: unknown
  try {
    decoded = api.request.decode(body, version)
  } catch (error) {
    if (error instanceof WireError) return errorCodes.UNSUPPORTED_VERSION
    throw error
  }
  const result = validateRequest(api, decoded, body) ?? handler.handle(services, decoded, context)
  const response = await result
  // Brokers retry only after an envelope-level NOT_CONTROLLER. They would return an inner one to
  // the client.
  if (hasNotControllerError(response)) return errorCodes.NOT_CONTROLLER
  try {
    const frame = encodeResponse(api.response, version, header.correlationId, response)
    return Buffer.concat(frame).subarray(LENGTH_SIZE)
  } catch (error) {
    if (!(error instanceof WireError)) throw error
    // This is a bug in the controller. Keep the connection open anyway, because the broker forwards
    // all its requests over it.
    const message = `Cannot answer a forwarded ${api.name}: ${error.message}`
    services.io.telemetry.log('error', 'envelope.failed', message, { api: api.name })
    return errorCodes.UNKNOWN_SERVER_ERROR
  }
}
