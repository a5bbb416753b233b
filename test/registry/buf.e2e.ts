/** Our Protobuf descriptors, texts and records against buf's. */
import { BinaryReader, BinaryWriter, WireType } from '@bufbuild/protobuf/wire'
import { expect, test } from 'vitest'
import { printJson, readJson } from '#kafka/schemas'
import type { Dependency, JsonObject } from '#kafka/schemas'
import { protobufFormat as format } from '#kafka/schemas/protobuf'
import { protobufSample } from '../../src/client/decoding/codecs/protobuf-samples.fixture.ts'
import { protobufCodec } from '../../src/client/decoding/codecs/protobuf.ts'
import {
  CUSTOM_OPTIONS,
  randomFile,
  WRITTEN_FILES,
} from '../../src/kafka/schemas/protobuf/files.fixture.ts'
import { seeds } from '../harness/depth.ts'
import { once } from '../harness/once.ts'
import { buildWithBuf } from './buf.fixture.ts'

const FILES = [
  ...WRITTEN_FILES.map((it, index) => ({ ...it, imports: WRITTEN_FILES.slice(0, index) })),
  ...seeds(5, 15, 200).map((seed) => ({ ...randomFile(seed), imports: [CUSTOM_OPTIONS] })),
]

const built = once(() => buildWithBuf(FILES))

function serialized(text: string, imports: readonly Dependency[]): string {
  return format.render(format.parse(text, imports, false), 'serialized') ?? ''
}

test('our descriptor of a text equals that of buf', async () => {
  const buf = await built()
  for (const { name, text, imports } of FILES) {
    expect(buf.content(serialized(text, imports)), name).toEqual(buf.content(buf.descriptor(name)))
  }
})

test.each([false, true])(
  'buf builds the text that we print for its descriptor, with normalize=%s',
  async (normalize) => {
    const buf = await built()
    const printed = FILES.map(({ name, imports }) => {
      const sent = imports.map((it) => ({ name: it.name, text: buf.descriptor(it.name) }))
      return {
        name,
        imports,
        text: format.print(format.parse(buf.descriptor(name), sent, false), normalize),
      }
    })
    const again = await buildWithBuf(printed)
    for (const { name, text, imports } of printed) {
      // Normalizing sorts the fields, so only our own descriptor has their new order.
      const expected = normalize ? serialized(text, imports) : buf.descriptor(name)
      expect(buf.content(again.descriptor(name)), name).toEqual(buf.content(expected))
    }
  },
)

test('a text has the identity of the descriptor that generated code holds', async () => {
  const buf = await buildWithBuf(FILES, [
    '--exclude-source-retention-options',
    '--exclude-source-info',
  ])
  for (const { name, text, imports } of FILES) {
    const identityOf = (it: string): string => format.identity(format.parse(it, imports, false))
    expect(identityOf(buf.descriptor(name)), name).toBe(identityOf(text))
  }
})

test('buf reads the records that we write, and we read those that it writes', async ({
  annotate,
}) => {
  const samples = seeds(5, 40, 1000).map((seed, index) => {
    const { schema, shown, fileName } = protobufSample(seed)
    const [ours, protoJson] = [protobufCodec(schema), protobufCodec(schema, true)]
    const bytes = ours.encode(shown, false)
    return { seed, number: index + 1, schema, shown, fileName, ours, protoJson, bytes }
  })
  // One message holds all records, so that buf runs only once in each direction.
  const imports = samples.map((it) => `import "${it.fileName}";`)
  const fields = samples.map((it) => `${it.schema.message} f${it.number} = ${it.number};`)
  const buf = await buildWithBuf([
    CUSTOM_OPTIONS,
    ...samples.map((it) => ({ name: it.fileName, text: it.schema.text })),
    {
      name: 'all.proto',
      text: `syntax = "proto3"; ${imports.join('')} message All {${fields.join('')}}`,
    },
  ])

  const writer = new BinaryWriter()
  for (const it of samples) writer.tag(it.number, WireType.LengthDelimited).bytes(it.bytes)
  const read = readJson(String(await buf.convert('All', writer.finish()))) as JsonObject
  const printed = samples.map((it) => `"f${it.number}":${it.protoJson.decode(it.bytes, false)}`)
  const reader = new BinaryReader(await buf.convert('All', `{${printed.join()}}`))
  const written = new Map(samples.map(() => [reader.tag()[0], reader.bytes()]))

  for (const { seed, number, shown, ours, protoJson, bytes } of samples) {
    const expectSame = (found: string, wanted: string, what: string): void =>
      expect(JSON.parse(found), `seed ${seed}: ${what}`).toEqual(JSON.parse(wanted))
    const theirJson = printJson(read.get(`f${number}`) ?? null)
    const theirBytes = written.get(number) ?? new Uint8Array()
    expectSame(theirJson, protoJson.decode(bytes, false), 'its JSON of our bytes')
    expectSame(ours.decode(theirBytes, false), shown, 'its bytes of our JSON')
    expectSame(
      ours.decode(protoJson.encode(theirJson, false), false),
      shown,
      'our bytes of its JSON',
    )
    // The order of fields may differ, but not what is packed or left out.
    expect(bytes.length, `seed ${seed}`).toBe(theirBytes.length)
  }
  const editions = samples.filter((it) => it.schema.text.startsWith('edition')).length
  await annotate(`${samples.length} records in both directions, ${editions} of them in editions`)
})
