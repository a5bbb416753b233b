/**
 * Validates message headers, and converts them between the object by name that programs use and the
 * list that Kafka records and stored messages have.
 */
import { isRootPrototype } from '#foundation/base'
import type { InboxRecord } from './contracts.ts'
import { invalid } from './errors.ts'
import { ID_HEADER } from './outbox/format.ts'
import { isBytes } from './values.ts'

export type Headers = ReadonlyArray<{ readonly key: string; readonly value: Buffer | null }>

const NONE = Object.freeze(Object.create(null) as InboxRecord['headers'])

/** It has no prototype, so any name is only a header. */
export function headersByName(headers: Headers): InboxRecord['headers'] {
  if (headers.length === 0) return NONE
  const named = Object.create(null) as Record<string, Buffer | null | Array<Buffer | null>>
  for (const { key, value } of headers) {
    const earlier = named[key]
    if (Array.isArray(earlier)) earlier.push(value)
    else named[key] = earlier === undefined ? value : [earlier, value]
  }
  return named
}

export function headerList(named: InboxRecord['headers']): Headers {
  return Object.entries(named).flatMap(([key, it]) => [it].flat().map((value) => ({ key, value })))
}

/**
 * Leaves out the id of a record that is passed on, because each message has its own. Throws LogError INVALID.
 */
export function checkedHeaders(action: string, headers: unknown): Headers {
  if (headers === undefined) return []
  const prototype: unknown =
    typeof headers === 'object' && headers && Object.getPrototypeOf(headers)
  if (!headers || (prototype !== null && !(prototype && isRootPrototype(prototype))))
    throw invalid(action, "headers needs an object such as { type: 'invoice' }")
  return Object.entries(headers).flatMap(([key, values]: [string, unknown]) => {
    if (key === ID_HEADER) return []
    return [values].flat().map((value) => {
      if (value === null) return { key, value }
      if (typeof value === 'string' || isBytes(value)) return { key, value: Buffer.from(value) }
      throw invalid(action, `the header '${key}' is ${typeof value}, need a string, bytes or null`)
    })
  })
}
