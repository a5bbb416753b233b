/**
 * Encodes and decodes the records of `_schemas`, in the format of Confluent's registry. Keys and
 * values are JSON. Pure.
 */
import * as v from 'valibot'
import type { DraftRecord } from '#kafka/coordinator-records'
import { RegistryRefusal } from '../errors.ts'
import { RECORD_BYTES_MAX } from '../limits.ts'
import { metadataShape } from './metadata.ts'
import { int32, referenceShape, SCHEMA_TYPES } from './schema.ts'
import type { Schema } from './schema.ts'

export const LEVELS = [
  'NONE',
  'BACKWARD',
  'BACKWARD_TRANSITIVE',
  'FORWARD',
  'FORWARD_TRANSITIVE',
  'FULL',
  'FULL_TRANSITIVE',
] as const
export type Level = (typeof LEVELS)[number]

/** Null stands for the whole registry. */
const scope = v.nullish(v.string(), null)

const keyShape = v.variant('keytype', [
  v.object({ keytype: v.literal('SCHEMA'), subject: v.string(), version: int32 }),
  v.object({ keytype: v.literal('DELETE_SUBJECT'), subject: v.string() }),
  v.object({ keytype: v.picklist(['CONFIG', 'MODE', 'CLEAR_SUBJECT']), subject: scope }),
])
export type Key = v.InferOutput<typeof keyShape>

const ruleSet = v.nullish(v.looseObject({}))

/** Loose objects keep the fields of newer registries, which a rewritten record must have again. */
export const valueShapes = {
  SCHEMA: v.looseObject({
    id: v.pipe(int32, v.minValue(0)),
    schemaType: v.nullish(v.picklist(SCHEMA_TYPES), 'AVRO'),
    references: v.nullish(v.array(referenceShape), []),
    metadata: v.nullish(metadataShape, null),
    ruleSet,
    schema: v.string(),
    deleted: v.nullish(v.boolean(), false),
  }),
  CONFIG: v.looseObject({
    compatibilityLevel: v.nullish(v.picklist(LEVELS)),
    compatibilityPolicy: v.nullish(v.string()),
    compatibilityGroup: v.nullish(v.string()),
    alias: v.nullish(v.string()),
    normalize: v.nullish(v.boolean()),
    validateFields: v.nullish(v.boolean()),
    validateNewSchemas: v.nullish(v.boolean()),
    defaultMetadata: v.nullish(metadataShape),
    overrideMetadata: v.nullish(metadataShape),
    defaultRuleSet: ruleSet,
    overrideRuleSet: ruleSet,
  }),
  MODE: v.object({ mode: v.string() }),
  DELETE_SUBJECT: v.object({ version: int32 }),
  ID_MARK: v.object({ highestId: int32, lineage: v.string(), atMs: v.number() }),
}

export type Config = v.InferOutput<typeof valueShapes.CONFIG>
export type IdMark = v.InferOutput<typeof valueShapes.ID_MARK>

export interface Version {
  readonly subject: string
  readonly version: number
  readonly id: number
  readonly schema: Schema
  readonly isDeleted: boolean
  /** Those of its record. */
  readonly unknownFields?: object | undefined
}

/**
 * The one record that Confluent's format lacks: see `decisions/ids.ts`. Other registries take it for
 * their NOOP and skip it. Its fields have another order, so that compaction keeps it apart from theirs.
 */
export const ID_MARK_KEY = Buffer.from('{"magic":0,"keytype":"NOOP"}')

/** Null for a key of another type, such as NOOP or CONTEXT. Throws SyntaxError or ValiError. */
export function readKey(bytes: Buffer): Key | null {
  const key = v.parse(v.looseObject({ keytype: v.string() }), JSON.parse(bytes.toString()))
  const isKnown = /^(SCHEMA|CONFIG|MODE|(DELETE|CLEAR)_SUBJECT)$/.test(key.keytype)
  return isKnown ? v.parse(keyShape, key) : null
}

/** Throws SyntaxError or ValiError. */
export function readValue<S extends v.GenericSchema>(shape: S, bytes: Buffer): v.InferOutput<S> {
  return v.parse(shape, JSON.parse(bytes.toString()))
}

/** Compaction compares bytes, so the fields have Confluent's order. */
export function keyText(key: Key): string {
  const { keytype, subject } = key
  return JSON.stringify(
    key.keytype === 'SCHEMA'
      ? { keytype, subject, version: key.version, magic: 1 }
      : { keytype, subject: subject ?? undefined, magic: 0 },
  )
}

export function recordOf(key: Key, value: object): DraftRecord {
  const fields = { subject: key.subject ?? undefined, ...value }
  return { key: Buffer.from(keyText(key)), value: Buffer.from(JSON.stringify(fields)) }
}

/** Throws Refusal. */
export function checkSize({ key, value }: DraftRecord, what: 'schema' | 'configuration'): void {
  const sizeBytes = key.length + (value?.length ?? 0)
  if (sizeBytes <= RECORD_BYTES_MAX) return
  const advice = what === 'schema' ? '; split it with references' : ''
  const message = `Cannot store the ${what}: it is too large, with ${sizeBytes} bytes. Allowed are ${RECORD_BYTES_MAX}${advice}`
  throw new RegistryRefusal('tooLarge', message)
}

export function keyOf({ subject, version }: Pick<Version, 'subject' | 'version'>): Key {
  return { keytype: 'SCHEMA', subject, version }
}

export function versionRecord(stored: Version): DraftRecord {
  const { version, id, schema, isDeleted, unknownFields } = stored
  const { type, text, references, metadata, ruleSet: rules } = schema
  return recordOf(keyOf(stored), {
    version,
    id,
    ...(type !== 'AVRO' && { schemaType: type }),
    ...(references.length > 0 && { references }),
    ...(metadata && { metadata }),
    ...(rules && { ruleSet: rules }),
    schema: text,
    deleted: isDeleted,
    ...unknownFields,
  })
}

export function markRecord(mark: IdMark): DraftRecord {
  return { key: ID_MARK_KEY, value: Buffer.from(JSON.stringify(mark)) }
}
