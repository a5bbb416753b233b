/**
 * Backward compatibility with Highwater 0.1, which tunnels Highwater's private APIs through
 * standard Kafka APIs. As in network tunnelling, the outer, standard API is the carrier. The
 * private APIs and their legacy encodings are defined in `protocol/extensions/`.
 */
import { legacyEncodings } from '../../protocol/extensions/index.ts'
import type { LegacyEncoding } from '../../protocol/extensions/index.ts'
import type { HandlerResult, Handler } from '../handler.ts'

/**
 * Wraps the handler of each carrier API, so that it passes a tunnelled request to the handler of
 * the private API. Other handlers are returned unchanged.
 */
export function withLegacyEncodings(handlers: readonly Handler[]): Handler[] {
  return handlers.map((handler) => {
    const encoding = legacyEncodings.find(({ carrierApi }) => carrierApi === handler.api)
    const privateHandler = handlers.find(({ api }) => api === encoding?.api)
    return encoding === undefined || privateHandler === undefined
      ? handler
      : wrapCarrierHandler(handler, encoding, privateHandler)
  })
}

function wrapCarrierHandler(
  carrier: Handler,
  encoding: LegacyEncoding,
  privateHandler: Handler,
): Handler {
  return {
    ...carrier,
    handle(broker, carrierRequest, context) {
      const request =
        context.apiVersion < encoding.carrierSince
          ? null
          : encoding.unpackRequest(carrierRequest, context.clientId)
      if (request === null) return carrier.handle(broker, carrierRequest, context)
      return packIntoCarrierResponse(
        privateHandler.handle(broker, request, { ...context, apiVersion: 0 }),
        encoding,
        carrierRequest,
      )
    },
  }
}

function packIntoCarrierResponse(
  result: HandlerResult<unknown>,
  encoding: LegacyEncoding,
  carrierRequest: unknown,
): HandlerResult<unknown> {
  if (result instanceof Promise)
    return result.then((response) => packIntoCarrierResponse(response, encoding, carrierRequest))
  return encoding.packResponse(result, carrierRequest)
}
