/** Short ways to write the schemas of a test. */
import type { Dependency } from '../format.ts'
import { avroFormat } from './index.ts'
import type { AvroSchema } from './types.ts'

export function field(name: string, type: unknown, more: object = {}): object {
  return { name, type, ...more }
}

export function record(name: string, fields: object[], more: object = {}): object {
  return { type: 'record', name, fields, ...more }
}

export function enumeration(name: string, symbols: string[], more: object = {}): object {
  return { type: 'enum', name, symbols, ...more }
}

/** A string is the schema's text. */
export function parse(
  schema: unknown,
  dependencies: Dependency[] = [],
  isStored = false,
): AvroSchema {
  const text = typeof schema === 'string' ? schema : JSON.stringify(schema)
  return avroFormat.parse(text, dependencies, isStored)
}
