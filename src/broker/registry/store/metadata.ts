/**
 * Validates, sorts and hashes the metadata of a schema version: its tags and properties, whose keys
 * may be any strings. Pure.
 */
import * as v from 'valibot'
import { digestOf } from '#kafka/security'

/** The registry fills this property in with the version's number. */
export const VERSION_PROPERTY = 'confluent:version'

const jsonObject = v.custom<object>(
  (it) => typeof it === 'object' && it !== null && !Array.isArray(it),
  'Invalid type: Expected Object',
)

/** `v.record` would drop the keys `constructor`, `prototype` and `__proto__`. */
const dictionary = <T>(value: v.GenericSchema<unknown, T>) =>
  v.pipe(
    jsonObject,
    v.transform((it) => new Map<string, unknown>(Object.entries(it))),
    v.map(v.string(), value),
    v.transform((it) => Object.fromEntries(it)),
  )

const property = v.pipe(v.union([v.string(), v.number(), v.boolean()]), v.transform(String))

export const metadataShape = v.object({
  tags: v.nullish(dictionary(v.array(v.string()))),
  properties: v.nullish(dictionary(property)),
  sensitive: v.nullish(v.array(v.string())),
})
export type Metadata = v.InferOutput<typeof metadataShape>

export function propertyOf(metadata: Metadata | null, name: string): string | undefined {
  const properties = metadata?.properties ?? {}
  return Object.hasOwn(properties, name) ? properties[name] : undefined
}

/** Is equal for equal metadata, whatever the order in which it was written. */
export function inOrder({ tags, properties, sensitive }: Metadata) {
  return {
    tags: byKey(tags).map(([path, names]) => [path, ...new Set(names.toSorted())]),
    properties: byKey(properties),
    sensitive: [...new Set(sensitive?.toSorted())],
  }
}

/** Stands for all but {@link VERSION_PROPERTY}, so that a comparison takes one step. */
export function hashOf(metadata: Metadata | null): string {
  if (metadata === null) return ''
  const { tags, properties, sensitive } = inOrder(metadata)
  const parts = [tags, properties.filter(([name]) => name !== VERSION_PROPERTY), sensitive]
  return parts.some((it) => it.length > 0) ? digestOf('sha256', [JSON.stringify(parts)]) : ''
}

function byKey<T>(record: Record<string, T> | null | undefined): Array<[string, T]> {
  return Object.entries(record ?? {}).sort(([a], [b]) => (a < b ? -1 : 1))
}
