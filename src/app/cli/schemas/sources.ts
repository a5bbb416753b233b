/** Compiles the schemas of `produce` and `consume`, which come from a registry or from a file. */
import { readFileSync } from 'node:fs'
import { decodeText } from '#foundation/base/text-files'
import type { Compiled, Schema } from '#client/decoding'
import { UsageError } from '../failure.ts'
import { plainJson } from '../text/commented-json.ts'

export interface CodecOptions {
  readonly protoJson?: true
}

/** Loads the schema's format. Rejects if the schema is not valid. */
export async function compileSchema(
  schema: Schema,
  { protoJson }: CodecOptions,
): Promise<Compiled> {
  const { compile } = await import('#client/decoding/codecs')
  return { type: schema.type, codec: await compile(schema, protoJson) }
}

/** Rejects with UsageError. */
export async function compileFile(
  path: string,
  message: string | undefined,
  options: CodecOptions,
): Promise<Compiled> {
  try {
    return await compileSchema(
      withMessage(schemaOf(decodeText(readFileSync(path))), message),
      options,
    )
  } catch (error) {
    throw new UsageError(`Cannot use the schema ${path}: ${(error as Error).message}`)
  }
}

/** Throws if a message is named for a schema that has none. */
export function withMessage(schema: Schema, message: string | undefined): Schema {
  if (message === undefined) return schema
  if (schema.type === 'PROTOBUF') return { ...schema, message }
  throw new Error(`it is not Protobuf, so it has no message '${message}'`)
}

/** Avro and JSON Schema are both JSON, but Avro has no type `object`. */
export function schemaOf(saved: string): Schema {
  const text = plainJson(saved)
  if (text.trim() === '') throw new Error('it is empty')
  if (!/^\s*[{["]/.test(text)) return { type: 'PROTOBUF', text: saved, references: [] }
  const { $schema, type, schema } = JSON.parse(text) as Readonly<Record<string, unknown>>
  // A registry's answer, saved as it came.
  if (type === undefined && typeof schema === 'string') return schemaOf(schema)
  return {
    type: $schema !== undefined || type === 'object' ? 'JSON' : 'AVRO',
    text,
    references: [],
  }
}
