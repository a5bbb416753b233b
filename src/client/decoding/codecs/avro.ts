/** Avro. The JSON is Avro's own JSON encoding, where a union names its branch, except for logical types. */
import { parseAvro } from '../../../formats/avro/index.ts'
import { readJson } from '../../../formats/index.ts'
import type { Codec, Schema } from '../schema.ts'
import { readAsJson } from './avro-reader.ts'
import { writeAvro } from './avro-writer.ts'

export function avroCodec({ text, references }: Schema): Codec {
  const { root } = parseAvro(text, references, 'records')
  return {
    avroType: root,
    decode: (bytes) => readAsJson(root, bytes),
    encode: (json, _, onAmbiguous) =>
      writeAvro(root, readJson(json, { isRecord: true }), onAmbiguous),
  }
}
