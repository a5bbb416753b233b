/**
 * The request and response types of a schema registry. Older registries, and registries of other
 * vendors, leave out the optional fields.
 */
import * as v from 'valibot'

export const LEVELS = [
  'BACKWARD',
  'BACKWARD_TRANSITIVE',
  'FORWARD',
  'FORWARD_TRANSITIVE',
  'FULL',
  'FULL_TRANSITIVE',
  'NONE',
] as const

const reference = v.object({
  name: v.nullish(v.string(), ''),
  subject: v.string(),
  version: v.number(),
})
export type Reference = v.InferOutput<typeof reference>

/** All that an id stands for. */
export const content = v.object({
  guid: v.nullish(v.string()),
  schemaType: v.nullish(v.picklist(['AVRO', 'PROTOBUF', 'JSON']), 'AVRO'),
  references: v.nullish(v.array(reference), []),
  metadata: v.optional(v.unknown()),
  ruleSet: v.optional(v.unknown()),
  schema: v.string(),
})
export type Content = v.InferOutput<typeof content>

/** A schema to send. Only an import has an id and a version. */
export type Draft = Content & { readonly id?: number; readonly version?: number }

export const version = v.object({
  subject: v.string(),
  version: v.number(),
  id: v.number(),
  ...content.entries,
  deleted: v.nullish(v.boolean()),
})
export type Version = v.InferOutput<typeof version>

/** The settings that decide whether a schema is accepted. */
export const config = v.object({
  compatibilityLevel: v.nullish(v.string()),
  compatibilityPolicy: v.nullish(v.string()),
  compatibilityGroup: v.nullish(v.string()),
  normalize: v.nullish(v.boolean()),
  validateNewSchemas: v.nullish(v.boolean()),
})
export type Config = v.InferOutput<typeof config>
