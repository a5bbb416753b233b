/**
 * The types of a stored schema, and functions that compute its GUID and compare two schemas. Pure.
 */
import * as v from 'valibot'
import { digestOf } from '#kafka/security'
import { hashOf, inOrder, propertyOf, VERSION_PROPERTY } from './metadata.ts'
import type { Metadata } from './metadata.ts'

export const SCHEMA_TYPES = ['JSON', 'PROTOBUF', 'AVRO'] as const
export type SchemaType = (typeof SCHEMA_TYPES)[number]

/** In a reference or a route, this version stands for the newest one. */
export const LATEST = -1

export const int32 = v.pipe(v.number(), v.integer(), v.minValue(-1), v.maxValue(2 ** 31 - 1))

export const referenceShape = v.object({ name: v.string(), subject: v.string(), version: int32 })
export type Reference = v.InferOutput<typeof referenceShape>

/** All that an id stands for. */
export interface Content {
  readonly type: SchemaType
  readonly text: string
  readonly references: readonly Reference[]
  readonly metadata: Metadata | null
  /** Only in what another registry has stored. Its clients may need the rules to read their data. */
  readonly ruleSet: object | null
}

export interface Schema extends Content {
  readonly guid: string
  readonly metadataHash: string
}

export function withGuid(content: Content): Schema {
  const hex = digestOf('md5', partsOf(content))
  const guid = hex.replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')
  return { ...content, guid, metadataHash: hashOf(content.metadata) }
}

/**
 * Records may name their schema by GUID, so it is Confluent's (`Schema.updateHash` in its client).
 * Rules are the exception: they only keep schemas apart.
 */
function* partsOf({ text, references, metadata, ruleSet }: Content): Generator<string | Buffer> {
  yield text
  for (const { name, subject, version } of references) {
    const number = Buffer.alloc(4)
    number.writeInt32BE(version)
    yield* [name, subject, number]
  }
  if (metadata !== null) {
    const { tags, properties, sensitive } = inOrder(metadata)
    yield* ['\x01', ...tags.flat(), ...properties.flat(), ...sensitive]
  }
  if (ruleSet !== null) yield JSON.stringify(ruleSet)
}

/** An equal GUID proves nothing: its parts have no separators, and people can make MD5 collide. */
export function isSameSchema(a: Schema, b: Schema): boolean {
  return (
    a.guid === b.guid &&
    a.type === b.type &&
    a.text === b.text &&
    a.metadataHash === b.metadataHash &&
    propertyOf(a.metadata, VERSION_PROPERTY) === propertyOf(b.metadata, VERSION_PROPERTY) &&
    isSameReferences(a.references, b.references)
  )
}

export function isSameReferences(a: readonly Reference[], b: readonly Reference[]): boolean {
  return (
    a.length === b.length &&
    a.every(({ name, subject, version }, index) => {
      const other = b[index]
      return version === other?.version && name === other.name && subject === other.subject
    })
  )
}
