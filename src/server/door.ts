/**
 * Refuses requests that a node could neither store nor pass on, before any handler sees them. So
 * handlers, coordinators and the controller may write every string of a request into a record, a
 * response or a request to another node. Only who makes a longer string from it must check again.
 *
 * Apache Kafka also reads such a request, and fails only where it writes the string ("field is too
 * long to be serialized"). Shorter strings that are not UTF-8 pass, there and here.
 */
import { errorCodes, ProduceApi } from '../protocol/index.ts'
import type { Api, ProduceRequest } from '../protocol/index.ts'
import { STRING_BYTES_MAX, WireError } from '../wire/index.ts'
import type { Decoded, Reader } from '../wire/index.ts'

const OUTGROWN = `Cannot take a string that is not UTF-8, and has more than ${STRING_BYTES_MAX} bytes once its bad bytes are replaced`

/**
 * Returns the response that refuses the request, or null if a handler may have it. Throws WireError
 * if the client expects no response, because only a closed connection tells it then.
 *
 * @param reader has decoded `request`
 */
export function refusalAtDoor(api: Api, request: unknown, reader: Reader): unknown {
  if (!reader.hasCutString) return null
  if (api.key === ProduceApi.key && (request as Decoded<typeof ProduceRequest>).acks === 0) {
    throw new WireError(OUTGROWN)
  }
  return api.refuse(request, errorCodes.INVALID_REQUEST, OUTGROWN)
}
