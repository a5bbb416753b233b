/**
 * No decoder of records makes much text of few bytes. test/fuzz/decoders bounds those of requests and files.
 *
 * @module-tag ci
 */
import { expect, it } from 'vitest'
import { Prng } from '#foundation/base'
import { coordinatorTopics } from '#kafka/metadata'
import { seeds } from '../../../test/harness/depth.ts'
import { fromHex, indentJson } from './bytes.ts'
import { AvroOutput } from './codecs/avro-binary.ts'
import { avroSample } from './codecs/avro-samples.fixture.ts'
import { compile } from './codecs/index.ts'
import { protobufSample } from './codecs/protobuf-samples.fixture.ts'
import { jsonSample } from './codecs/samples.fixture.ts'
import type { Sample } from './codecs/samples.fixture.ts'
import { RecordDecoder } from './decoder.ts'
import { internalDecoder } from './internal/index.ts'
import { NUMBER_FORMATS, showNumber } from './numbers.ts'
import type { Schema } from './schema.ts'

const MIB = 1024 * 1024
const RECORD = { offset: 0, timestampMs: 0, key: null, headers: [] }
/** As varints, these are empty, small, and ever larger counts. */
const COUNTS = ['00', '01', '02', 'fe7f', 'be9a0c', 'feffffff07'].map(fromHex)

interface Trial {
  readonly bytes: Uint8Array
  decode(bytes: Uint8Array): string
}

async function trialOf(
  type: Schema['type'],
  text: string,
  bytes: Uint8Array,
  isProtoJson = false,
): Promise<Trial> {
  const codec = await compile({ type, text, references: [] }, isProtoJson)
  return { bytes, decode: (it) => codec.decode(it, false) }
}

async function ofSample({ schema, shown }: Sample, isProtoJson = false): Promise<Trial> {
  const bytes = (await compile(schema)).encode(shown, true)
  const codec = await compile(schema, isProtoJson)
  return { bytes, decode: (it) => codec.decode(it, true) }
}

const longName = (prng: Prng): string => 'n'.repeat(prng.int(1, 1000))

/** Many items of no byte or one, each of which repeats a name. */
function repetitiveAvro(prng: Prng): Promise<Trial> {
  const name = longName(prng)
  const [items, itemBytes] = prng.pick<[unknown, number]>([
    [{ type: 'record', name: 'R', fields: [{ name, type: 'null' }] }, 0],
    [{ type: 'record', name: 'R', fields: [{ name, type: 'int' }] }, 1],
    [{ type: 'enum', name: 'E', symbols: [name] }, 1],
    [[{ type: 'fixed', name, size: 0 }], 1],
  ])
  const count = prng.int(1, 5000)
  const output = new AvroOutput()
  output.integer(count)
  output.fixed(new Uint8Array(count * itemBytes + 1))
  return trialOf('AVRO', JSON.stringify({ type: 'array', items }), output.finish())
}

function repetitiveProtobuf(prng: Prng, isProtoJson: boolean): Promise<Trial> {
  const name = longName(prng)
  const text = `syntax = "proto3"; enum E { ${name} = 0; }
    message M { repeated M m = 1; repeated E e = 2; int32 ${name} = 3; }`
  const bytes = fromHex(prng.pick(['0a00', '1000', '0a021801']).repeat(prng.int(1, 3000)))
  return trialOf('PROTOBUF', text, bytes, isProtoJson)
}

function internalRecord(prng: Prng): Trial {
  const decode = internalDecoder(prng.pick(Object.values(coordinatorTopics)).name)
  const key = new Uint8Array(32).with(1, prng.int(0, 8))
  return {
    bytes: new Uint8Array(64).with(1, prng.int(0, 1)),
    decode: (value) => decode?.({ ...RECORD, key, value })?.value?.text ?? '',
  }
}

const TRIALS: Record<string, (prng: Prng, seed: number) => Trial | Promise<Trial>> = {
  'Avro of a random schema': (_, seed) => ofSample(avroSample(seed)),
  'Avro that repeats names': repetitiveAvro,
  'Protobuf of a random schema': (_, seed) => ofSample(protobufSample(seed), seed % 2 === 0),
  'Protobuf that repeats names': (prng) => repetitiveProtobuf(prng, false),
  'ProtoJSON that repeats names': (prng) => repetitiveProtobuf(prng, true),
  JSON: (_, seed) => ofSample(jsonSample(seed)),
  'indented JSON': (prng) => ({
    bytes: Buffer.from('['.repeat(prng.int(1, 3000))),
    decode: (bytes) => indentJson(Buffer.from(bytes).toString()),
  }),
  'a number': (prng) => ({
    bytes: new Uint8Array(2 ** prng.int(1, 4)),
    decode: (bytes) => showNumber(prng.pick(NUMBER_FORMATS), bytes).text,
  }),
  'a record of an internal topic': internalRecord,
}

function withOtherCount(prng: Prng, bytes: Uint8Array): Uint8Array {
  const at = prng.int(0, bytes.length)
  return Buffer.concat([bytes.subarray(0, at), prng.pick(COUNTS), bytes.subarray(at + 1)])
}

/** 0 if the bytes are refused. Running out of string length is no refusal. */
function outputLength(trial: Trial, bytes: Uint8Array): number {
  try {
    return trial.decode(bytes).length
  } catch (error) {
    return String(error).includes('Invalid string length') ? Infinity : 0
  }
}

it.each(Object.entries(TRIALS))(
  '%s decodes to at most 1 MiB, and 128 characters for each byte',
  async (_, make) => {
    let longest = 0
    for (const seed of seeds(30, 60, 3000)) {
      const prng = new Prng(seed)
      const trial = await make(prng, seed)
      for (const bytes of [
        trial.bytes,
        ...[1, 2, 3].map(() => withOtherCount(prng, trial.bytes)),
      ]) {
        const length = outputLength(trial, bytes)
        expect(length, `seed ${seed}`).toBeLessThanOrEqual(MIB + 128 * bytes.length)
        longest = Math.max(longest, length)
      }
    }
    expect(longest).toBeGreaterThan(0)
  },
)

it('many small records that are each within their limit do not add up without one', async () => {
  const text = 'x'.repeat(MIB)
  const seen = { decoded: 0, problems: 0 }
  const decode = (): string => (seen.decoded++, text)
  const decoder = new RecordDecoder({
    key: 'raw',
    value: { type: 'AVRO', codec: { decode, encode: () => expect.unreachable() } },
    schemaById: () => expect.unreachable(),
    decoderOf: () => Promise.resolve(null),
    nowMs: () => 0,
    onProblem: () => seen.problems++,
  })
  const records = Array.from({ length: 200 }, () => ({ ...RECORD, value: fromHex('02') }))
  const shown = await decoder.decode({ topic: 't', partition: 0 }, records)
  expect(shown.filter((it) => it.decoded).length).toBe(128)
  expect(seen).toEqual({ decoded: 129, problems: 72 })
})
