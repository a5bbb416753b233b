/**
 * The outline of an Avro schema. The JSON of a value does not tell a union's wrapper from a record
 * with one field, nor a string from an enum; this does. Pure.
 */
import type { Schema } from '../decoding/index.ts'

export type Shape =
  | { readonly kind: 'record' | 'union'; readonly parts: Map<string, Shape> }
  | { readonly kind: 'array' | 'map'; readonly item: Shape }
  /** `other` is stored in a form that a search cannot predict from what is shown. */
  | { readonly kind: 'string' | 'integer' | 'null' | 'other' }

interface Declaration {
  readonly type: unknown
  readonly name?: string
  readonly namespace?: string
  readonly logicalType?: string
  readonly fields?: ReadonlyArray<{ readonly name: string; readonly type: unknown }>
  readonly items?: unknown
  readonly values?: unknown
}

/** A shape, and the name by which a union calls it. */
type Branch = readonly [name: string, shape: Shape]

const OTHER: Shape = { kind: 'other' }
const PRIMITIVES = new Map<string, Shape>([
  ['string', { kind: 'string' }],
  ['int', { kind: 'integer' }],
  ['long', { kind: 'integer' }],
  ['null', { kind: 'null' }],
])

const shapes = new WeakMap<Schema, Shape>()

/** Undefined unless it is Avro. The schema must be one that its codec has accepted. */
export function shapeOf(schema: Schema | undefined): Shape | undefined {
  if (schema?.type !== 'AVRO') return undefined
  if (!shapes.has(schema)) {
    const named = new Map<string, Shape>()
    for (const reference of schema.references) branchOf(JSON.parse(reference), '', named)
    shapes.set(schema, branchOf(JSON.parse(schema.text), '', named)[1])
  }
  return shapes.get(schema)
}

/** The rules for names are those of the section "Names" in Avro's specification 1.12. */
function branchOf(schema: unknown, around: string, named: Map<string, Shape>): Branch {
  if (Array.isArray(schema)) {
    return ['', { kind: 'union', parts: new Map(schema.map((it) => branchOf(it, around, named))) }]
  }
  if (typeof schema === 'string') {
    const name = named.has(fullName(schema, around)) ? fullName(schema, around) : schema
    return [name, PRIMITIVES.get(name) ?? named.get(name) ?? OTHER]
  }
  const { type, name = '', namespace = around, logicalType, ...rest } = schema as Declaration
  if (type === 'array' || type === 'map') {
    const [, item] = branchOf(type === 'map' ? rest.values : rest.items, around, named)
    return [type, { kind: type, item }]
  }
  const own = fullName(name, namespace)
  if (type === 'enum' || type === 'fixed') {
    named.set(own, OTHER)
    return [own, OTHER]
  }
  if (type === 'record' || type === 'error') {
    const record: Shape = { kind: 'record', parts: new Map() }
    named.set(own, record)
    const inside = own.split('.').slice(0, -1).join('.')
    for (const field of rest.fields ?? [])
      record.parts.set(field.name, branchOf(field.type, inside, named)[1])
    return [own, record]
  }
  const below = branchOf(type, around, named)
  return logicalType === undefined || type === 'string' ? below : [below[0], OTHER]
}

function fullName(name: string, namespace: string): string {
  return name.includes('.') || !namespace ? name.replace(/^\./, '') : `${namespace}.${name}`
}

/** The shape of a record's field, a union's branch, or an item. */
export function partOf(shape: Shape | undefined, name: string): Shape | undefined {
  if (shape === undefined) return undefined
  return 'parts' in shape ? shape.parts.get(name) : 'item' in shape ? shape.item : undefined
}
