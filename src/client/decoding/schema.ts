/** The types that describe schemas, codecs and decoded records. */

import type { Dependency } from '#kafka/schemas'
import type { AvroType } from '#kafka/schemas/avro'

export interface Schema {
  readonly type: 'AVRO' | 'PROTOBUF' | 'JSON'
  readonly text: string
  /** The schemas that it refers to. Each comes after those that it needs. */
  readonly references: readonly Dependency[]
  /** The Protobuf message to write, and to read where no frame names one. Default: the first. */
  readonly message?: string
}

/** A number, or a GUID. */
export type SchemaId = number | string

/**
 * Converts between bytes and JSON text. 64-bit integers keep every digit both ways. Both methods
 * throw if the data does not fit the schema.
 *
 * `isFramed` says that the bytes are the payload of a registry frame.
 */
export interface Codec {
  /** Only Avro has it. A search reads unions by it. */
  readonly avroType?: AvroType
  decode(bytes: Uint8Array, isFramed: boolean): string
  encode(json: string, isFramed: boolean): Uint8Array
  /** For input that has only text, such as CSV. Undefined if the record has no such field. */
  readonly typeOfField?: (name: string) => FieldType | undefined
}

export interface FieldType {
  /** `formatted` is a string that cannot be empty, such as a date. `json` is a nested value. */
  readonly kind: 'text' | 'formatted' | 'integer' | 'number' | 'boolean' | 'json'
  readonly isNullable: boolean
}

export const SCHEMA_NAMES = { AVRO: 'Avro', PROTOBUF: 'Protobuf', JSON: 'JSON' } as const

/** A key or value as a person sees it. */
export interface Shown {
  /** Such as `Avro` or `long`. */
  readonly format: string
  readonly text: string
  readonly isJson: boolean
  /** The codec of the schema that has decoded it. */
  readonly codec?: Codec
}

/** What was decoded of a record. A part that is missing is shown as it is stored. */
export interface DecodedParts {
  readonly key?: Shown | undefined
  readonly value?: Shown | undefined
}

export type Part = keyof DecodedParts
