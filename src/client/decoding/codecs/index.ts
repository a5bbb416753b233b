/**
 * The libraries behind these codecs compile schemas to code, and schemas are other people's text.
 * So only the command line and the page's web worker may import this folder, never a node:
 * `tools/layers.ts` checks that. Each library loads when it is first needed.
 */
import { isJson } from '../bytes.ts'
import type { Codec, Schema } from '../schema.ts'

/** Rejects if the schema is not valid. */
export async function compile(schema: Schema): Promise<Codec> {
  if (schema.type === 'AVRO') return (await import('./avro.ts')).avroCodec(schema)
  if (schema.type === 'PROTOBUF') return (await import('./protobuf.ts')).protobufCodec(schema)
  return JSON_CODEC
}

/** With a JSON Schema, the payload is the JSON itself. Only its syntax is checked. */
const JSON_CODEC: Codec = {
  decode(bytes) {
    const json = new TextDecoder().decode(bytes)
    if (isJson(json)) return json
    throw new Error('the text is not JSON')
  },
  encode(json) {
    if (isJson(json)) return new TextEncoder().encode(json)
    throw new Error('the text is not JSON')
  },
}
