/**
 * Request validation that applies to every API, before any handler runs. The decoder replaces each
 * invalid UTF-8 byte with U+FFFD (3 bytes), which can push a string over the protocol's length
 * limit. It then truncates the string, and this module rejects the request. Handlers, coordinators
 * and the controller can therefore write any string of a request into a record, a response or a
 * request to another node. Only code that builds a longer string from it must check the length
 * again.
 *
 * Apache Kafka also decodes such a request, and fails only when it writes the string ("field is too
 * long to be serialized"). Both accept shorter strings that are not valid UTF-8.
 */
import { STRING_BYTES_MAX, WireError } from '#kafka/codec'
import type { Decoded, Reader } from '#kafka/codec'
import { errorCodes, ProduceApi } from '#kafka/protocol'
import type { Api, ProduceRequest } from '#kafka/protocol'

const STRING_TOO_LONG = `Cannot accept a string that is not UTF-8, and has more than ${STRING_BYTES_MAX} bytes once its invalid bytes are replaced`

/**
 * Returns the error response for an invalid request, or null for a valid one. Throws WireError if
 * the client expects no response (acks=0), because closing the connection is then the only way to
 * report the error.
 *
 * @param reader the reader that decoded `request`
 */
export function validateRequest(api: Api, request: unknown, reader: Reader): unknown {
  const { hasCutString: hasTruncatedString } = reader
  if (!hasTruncatedString) return null
  if (api.key === ProduceApi.key && (request as Decoded<typeof ProduceRequest>).acks === 0) {
    throw new WireError(STRING_TOO_LONG)
  }
  return api.refuse(request, errorCodes.INVALID_REQUEST, STRING_TOO_LONG)
}
