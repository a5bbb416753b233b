/**
 * Builds an error response for any API from its schema alone, without running a handler. It sets
 * every error code, and repeats the request's topics, partitions or groups where they have one.
 */
import type { Field, Shape, Type } from '../../wire/index.ts'

/** @param request the decoded request, or the element of it that this part of the response answers */
export function errorResponse(shape: Shape, request: unknown, errorCode: number): unknown {
  const asked = fieldsOf(request, shape)
  const response: Record<string, unknown> = {}
  for (const [name, entry] of Object.entries(shape)) {
    const type = typeOf(entry)
    const own = asked[name] ?? (name === 'partitionIndex' ? asked['partition'] : undefined)
    const elements = type.element?.fields
    if (isErrorCode(name)) response[name] = errorCode
    else if (elements !== undefined && hasErrorCode(elements)) {
      const items = [own, ...Object.values(asked)].find(
        (it): it is unknown[] => Array.isArray(it) && it.length > 0,
      )
      response[name] = (items ?? []).map((item) => errorResponse(elements, item, errorCode))
    } else if (typeof own !== 'object' && typeof own === typeof type.initial) response[name] = own
    else if (entry === type) {
      response[name] = type.fields ? errorResponse(type.fields, {}, errorCode) : type.initial
    }
  }
  return response
}

/** A bare name or number in a request belongs in the response's first field of that type. */
function fieldsOf(request: unknown, shape: Shape): Readonly<Record<string, unknown>> {
  if (typeof request === 'object') return { ...request }
  const fitting = Object.entries(shape).find(
    ([name, entry]) => !/error/i.test(name) && typeof typeOf(entry).initial === typeof request,
  )
  return fitting === undefined ? {} : { [fitting[0]]: request }
}

function typeOf(entry: Type | Field): Type {
  return 'options' in entry ? entry.type : entry
}

function isErrorCode(name: string): boolean {
  return /errorCode$/i.test(name)
}

function hasErrorCode(shape: Shape): boolean {
  return Object.entries(shape).some(
    ([name, entry]) => isErrorCode(name) || hasErrorCode(typeOf(entry).element?.fields ?? {}),
  )
}
