/**
 * Codecs that decode and encode records by a schema, as parsed by the schema registry's parsers.
 * The codecs have no time limit, so only the command line and the console page's web worker may
 * import this folder, never a node: `tools/layers.ts` checks that. Each format loads when it is
 * first needed.
 */
import type { Codec, Schema } from '../schema.ts'
import { jsonCodec } from './json.ts'

/**
 * Rejects if the schema is not valid.
 *
 * @param isProtoJson Protobuf is shown in its own JSON mapping, and that counts where input is ambiguous
 */
export async function compile(schema: Schema, isProtoJson = false): Promise<Codec> {
  if (schema.type === 'AVRO') return (await import('./avro.ts')).avroCodec(schema)
  if (schema.type === 'JSON') return jsonCodec(schema)
  return (await import('./protobuf.ts')).protobufCodec(schema, isProtoJson)
}
