/**
 * Normalizes an Avro schema as Confluent's registry does: it sorts properties and aliases, drops a
 * type's empty doc, calls an error a record, and spells a number as the field's type does.
 * Confluent's also drops a default that does not fit the first branch of its union. That changes
 * what the schema can read, so such a default stays.
 */
import { isJsonArray, isJsonObject, JsonNumber } from '../json-text.ts'
import type { Json, JsonObject } from '../json-text.ts'
import { nameIn } from './names.ts'
import { doubleOf, isIntegerOf, roundToFloat } from './numbers.ts'
import type { Rewrite } from './print.ts'
import { branchesOf, isNamed } from './types.ts'
import type { AvroType, Branch, Field } from './types.ts'

/**
 * The text defines an inner type of a reference again, and the two definitions must be equal. So
 * the defaults of `referencedFields` stay as they are: for a parser, 1 is not 1.0.
 */
export const normalized = (referencedFields: ReadonlySet<Field>): Rewrite => ({
  type(type) {
    const properties = sorted(type.properties, logicalKeysOf(type))
    if (!isNamed(type)) return { ...type, properties }
    // An alias without a namespace is printed so that it gets that of its owner.
    const aliases = type.aliases.map(({ full }) => nameIn(type.name.space, full))
    return {
      ...(type.kind === 'record' ? { ...type, isError: false } : type),
      properties,
      doc: type.doc === '' ? undefined : type.doc,
      aliases: aliases.toSorted((a, b) => (a.full < b.full ? -1 : 1)),
    }
  },
  field: (field) => ({
    ...field,
    properties: sorted(field.properties),
    aliases: field.aliases.toSorted(),
    default:
      field.default === undefined || referencedFields.has(field)
        ? field.default
        : normalValue(field.default, field.type),
  }),
})

function sorted(object: JsonObject, firstKeys: readonly string[] = []): JsonObject {
  const keys = [...firstKeys, ...[...object.keys()].toSorted()]
  return new Map(keys.map((key) => [key, normalValue(object.get(key) ?? null)]))
}

function normalValue(value: Json, declared?: AvroType): Json {
  const type = declared && branchesOf(declared)[0]
  if (value instanceof JsonNumber) {
    if (type?.kind === 'float') return doubleOf(roundToFloat(value.value))
    return type?.kind === 'double' ? doubleOf(value.value) : value
  }
  const element = type !== undefined && 'element' in type ? type.element : undefined
  if (isJsonArray(value)) return value.map((item) => normalValue(item, element))
  if (!isJsonObject(value)) return value
  const typeAt = (key: string): AvroType | undefined =>
    type?.kind === 'record' ? type.fields.get(key)?.type : element
  const keys = [...value.keys()].toSorted()
  return new Map(keys.map((key) => [key, normalValue(value.get(key) ?? null, typeAt(key))]))
}

/** The logical types without parameters, and what each may annotate. */
const LOGICAL_TYPES = [
  /^uuid on (string|fixed 16)$/,
  /^duration on fixed 12$/,
  /^big-decimal on bytes$/,
  /^(date|time-millis) on int$/,
  /^(time-micros|(local-)?timestamp-(millis|micros|nanos)) on long$/,
]

/** The keys of a valid logical type, which come before all other properties. */
function logicalKeysOf(type: Branch): string[] {
  const name = type.properties.get('logicalType')
  if (typeof name !== 'string') return []
  if (name === 'decimal') return decimalKeysOf(type)
  const use = `${name} on ${type.kind === 'fixed' ? `fixed ${type.size}` : type.kind}`
  return LOGICAL_TYPES.some((pattern) => pattern.test(use)) ? ['logicalType'] : []
}

function decimalKeysOf(type: Branch): string[] {
  if (type.kind !== 'bytes' && type.kind !== 'fixed') return []
  const precision = type.properties.get('precision')
  const scale = type.properties.has('scale') ? type.properties.get('scale') : new JsonNumber('0')
  if (!isIntegerOf(32, precision) || !isIntegerOf(32, scale)) return []
  const digitsMax = type.kind === 'fixed' ? Math.log10(2) * (8 * type.size - 1) : Infinity
  if (precision.value < 1 || precision.value > digitsMax) return []
  if (scale.value < 0 || scale.value > precision.value) return []
  return ['logicalType', 'precision', ...(scale.value === 0 ? [] : ['scale'])]
}
