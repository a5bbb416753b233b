/**
 * An outline of an Avro schema, for searching decoded values. In JSON alone, a union's wrapper
 * looks like a record with one field, and an enum looks like a string. The outline tells them
 * apart. Pure.
 */
import type { AvroType } from '#kafka/schemas/avro'
import type { Codec } from '../decoding/index.ts'

export type Shape =
  | { readonly kind: 'record' | 'union'; readonly parts: Map<string, Shape> }
  | { readonly kind: 'array' | 'map'; readonly item: Shape }
  /** `other` is stored in a form that a search cannot predict from what is shown. */
  | { readonly kind: 'string' | 'integer' | 'null' | 'other' }

/** Of the outermost types, and of the records, which may hold themselves. */
const shapes = new WeakMap<AvroType, Shape>()

/** Undefined unless it is Avro. */
export function shapeOf(codec: Codec | undefined): Shape | undefined {
  const type = codec?.avroType
  if (type === undefined) return undefined
  if (!shapes.has(type)) shapes.set(type, outline(type))
  return shapes.get(type)
}

function outline(type: AvroType): Shape {
  const { kind } = type
  if (kind === 'string' || kind === 'null') return { kind }
  if (kind === 'array' || kind === 'map') return { kind, item: outline(type.element) }
  if (kind === 'int' || kind === 'long') {
    return { kind: type.properties.has('logicalType') ? 'other' : 'integer' }
  }
  if (kind === 'union') {
    const parts = type.branches.map(
      (it) => ['name' in it ? it.name.full : it.kind, outline(it)] as const,
    )
    return { kind, parts: new Map(parts) }
  }
  if (kind !== 'record') return { kind: 'other' }
  const known = shapes.get(type)
  if (known) return known
  const record: Shape = { kind, parts: new Map() }
  shapes.set(type, record)
  for (const field of type.fields.values()) record.parts.set(field.name, outline(field.type))
  return record
}

/** The shape of a record's field, a union's branch, or an item. */
export function partOf(shape: Shape | undefined, name: string): Shape | undefined {
  if (shape === undefined) return undefined
  return 'parts' in shape ? shape.parts.get(name) : 'item' in shape ? shape.item : undefined
}
