export interface Schema {
  readonly type: 'AVRO' | 'PROTOBUF' | 'JSON'
  readonly text: string
  /** Texts of the schemas that it refers to. Each comes after those that it needs. */
  readonly references: readonly string[]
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
  decode(bytes: Uint8Array, isFramed: boolean): string
  encode(json: string, isFramed: boolean): Uint8Array
}

export const SCHEMA_NAMES = { AVRO: 'Avro', PROTOBUF: 'Protobuf', JSON: 'JSON' } as const

/** A key or value as a person sees it. */
export interface Shown {
  /** Such as `Avro` or `long`. */
  readonly format: string
  readonly text: string
  readonly isJson: boolean
  /** The schema that has decoded it. */
  readonly schema?: Schema
}

/** What was decoded of a record. A part that is missing is shown as it is stored. */
export interface DecodedParts {
  readonly key?: Shown | undefined
  readonly value?: Shown | undefined
}

export type Part = keyof DecodedParts
