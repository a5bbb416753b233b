import type { Direction, Incompatibility } from '../format.ts'
import { jsonFormat } from './index.ts'

export const DRAFT_4 = 'http://json-schema.org/draft-04/schema#'
export const DRAFT_2020 = 'https://json-schema.org/draft/2020-12/schema'

export const STRING = { type: 'string' }
export const NUMBER = { type: 'number' }

/** A string is the schema's text, for what `JSON.stringify` cannot write. */
export type Written = object | boolean | string

export function parse(
  schema: Written,
  dependencies: Record<string, Written> = {},
  isStored = false,
) {
  const textOf = (one: Written): string => (typeof one === 'string' ? one : JSON.stringify(one))
  const named = Object.entries(dependencies).map(([name, one]) => ({ name, text: textOf(one) }))
  return jsonFormat.parse(textOf(schema), named, isStored)
}

export function compare(
  old: Written,
  next: Written,
  direction: Direction = 'backward',
  isLenient = false,
): Incompatibility[] {
  return jsonFormat.compare(parse(next), parse(old), { direction, isLenient })
}

/** `KIND path` for each refusal. */
export function refusals(...args: Parameters<typeof compare>): string[] {
  return compare(...args).map(({ kind, path }) => `${kind} ${path}`)
}

export function open(properties: object, more: object = {}): object {
  return { type: 'object', properties, ...more }
}

export function closed(properties: object, more: object = {}): object {
  return open(properties, { additionalProperties: false, ...more })
}

export function times<T>(length: number, make: (index: number) => T): T[] {
  return Array.from({ length }, (_, index) => make(index))
}
