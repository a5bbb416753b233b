/**
 * The Avro codec. It uses Avro's own JSON encoding, in which a union names its branch. Logical
 * types are an exception: `avro-logical.ts` defines their JSON form.
 */
import { readJson } from '#kafka/schemas'
import { parseAvro } from '#kafka/schemas/avro'
import type { Branch } from '#kafka/schemas/avro'
import type { Codec, FieldType, Schema } from '../schema.ts'
import { logicalOf } from './avro-logical.ts'
import { readAsJson } from './avro-reader.ts'
import { avroWriter } from './avro-writer.ts'

export function avroCodec({ text, references }: Schema): Codec {
  const { root } = parseAvro(text, references, 'records')
  const write = avroWriter(root)
  return {
    avroType: root,
    decode: (bytes) => readAsJson(root, bytes),
    encode: (json) => write(readJson(json, { isRecord: true })),
    typeOfField(name) {
      const type = root.kind === 'record' ? root.fields.get(name)?.type : undefined
      if (type === undefined) return undefined
      const branches = type.kind === 'union' ? type.branches : [type]
      const [only, ...others] = branches.filter(({ kind }) => kind !== 'null')
      const kind = only === undefined || others.length > 0 ? 'json' : kindOf(only)
      return { kind, isNullable: branches.some((it) => it.kind === 'null') }
    },
  }
}

function kindOf(type: Branch): FieldType['kind'] {
  const { kind, properties } = type
  if (logicalOf(type) !== null) {
    const name = properties.get('logicalType')
    return name === 'decimal' || name === 'big-decimal' ? 'number' : 'formatted'
  }
  if (kind === 'int' || kind === 'long') return 'integer'
  if (kind === 'float' || kind === 'double') return 'number'
  if (kind === 'string' || kind === 'bytes' || kind === 'fixed') return 'text'
  return kind === 'boolean' ? kind : kind === 'enum' ? 'formatted' : 'json'
}
