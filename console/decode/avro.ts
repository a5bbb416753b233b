/** Avro, by avsc. In JSON, a union is an object that names its branch, as in Avro's own JSON encoding. */
import avro from 'avsc'
import { Buffer } from 'buffer'
import { parse, stringify } from 'lossless-json'
import type { Schema } from '../state/contract.ts'
import { exactNumber } from './bytes.ts'
import type { Codec } from './codec.ts'

/** avsc's own long is a JavaScript number, which has only 53 bits. */
const exactLong = avro.types.LongType.__with({
  fromBuffer: (buffer: Buffer) => buffer.readBigInt64LE(0),
  toBuffer(value: bigint) {
    const buffer = Buffer.alloc(8)
    buffer.writeBigInt64LE(value, 0)
    return buffer
  },
  fromJSON: BigInt,
  toJSON: String,
  isValid: (value: unknown) => typeof value === 'bigint',
  compare: (a: bigint, b: bigint) => Math.sign(Number(a - b)),
})

export function avroCodec({ text, references }: Schema): Codec {
  const options = {
    registry: {},
    wrapUnions: true,
    typeHook: (schema: unknown) =>
      schema === 'long' || (schema as { type?: unknown } | null)?.type === 'long'
        ? exactLong
        : undefined,
  }
  const compile = (source: string): avro.Type =>
    avro.Type.forSchema(JSON.parse(source) as avro.Schema, options)
  for (const reference of references) compile(reference)
  const type = compile(text)
  return {
    decode: (bytes) => stringify(type.fromBuffer(Buffer.from(bytes)), printable) ?? 'null',
    encode: (json) =>
      type.toBuffer(type.fromString(JSON.stringify(parse(json, null, exactNumber)))),
  }
}

function printable(_key: string, value: unknown): unknown {
  if (Buffer.isBuffer(value)) return value.toString('latin1')
  return typeof value === 'number' && !Number.isFinite(value) ? String(value) : value
}
