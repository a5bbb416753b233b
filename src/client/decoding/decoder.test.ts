import { expect, it } from 'vitest'
import { fromHex } from './bytes.ts'
import { compile } from './codecs/index.ts'
import { RecordDecoder } from './decoder.ts'
import type { Compiled, Reading } from './decoder.ts'
import { toJsonLine } from './json-line.ts'
import type { Schema } from './schema.ts'

const SOURCE = { topic: 't', partition: 0 }
const SCHEMAS: Readonly<Record<number | string, readonly [Schema['type'], string]>> = {
  1: ['AVRO', '"string"'],
  2: ['JSON', '{}'],
  '11111111-1111-1111-1111-111111111111': ['AVRO', '"int"'],
}

async function compiled(type: Schema['type'], text: string): Promise<Compiled> {
  return { type, codec: await compile({ type, text, references: [] }) }
}

function setUp(value: Reading = 'auto') {
  const seen = { asked: [] as unknown[], problems: [] as string[], nowMs: 0 }
  const decoder = new RecordDecoder({
    key: 'raw',
    value,
    schemaById(id) {
      seen.asked.push(id)
      return SCHEMAS[id] ? compiled(...SCHEMAS[id]) : Promise.reject(new Error(`no ${id}`))
    },
    decoderOf: () => Promise.resolve(null),
    nowMs: () => seen.nowMs,
    onProblem: ({ offset, reason }) => seen.problems.push(`${offset}: ${reason}`),
  })
  const texts = async (...values: string[]) =>
    (await decoder.decode(SOURCE, values.map(recordOf))).map((it) => it.decoded?.value?.text)
  return { seen, decoder, texts }
}

function recordOf(hex: string, offset = 0) {
  return { offset, timestampMs: 1, key: null, value: fromHex(hex), headers: [] }
}

it('asks once for a schema, and leaves alone what it cannot decode', async () => {
  const { seen, texts } = setUp()
  const shown = await texts('0000000001 0261', '61', '0000000001 0a61', '0000000009 00')
  expect(shown).toEqual(['"a"', undefined, undefined, undefined])
  expect(seen).toMatchObject({ asked: [1, 9], problems: ['2: truncated buffer', '3: no 9'] })
})

it('asks again for a schema that it did not get, but not at once', async () => {
  const { seen, texts } = setUp()
  await texts('0000000009 00', '0000000009 00')
  seen.nowMs = 60_000
  await texts('0000000009 00')
  expect(seen.asked).toEqual([9, 9])
})

it('tells a frame of eight bytes from a long', async () => {
  const { seen, texts } = setUp()
  expect(await texts('0000000001 046162', '00000000075bcd15')).toEqual(['"ab"', '123456789'])
  expect(seen.problems).toEqual([])
})

it('finds the schema by a GUID in a header', async () => {
  const headers = [{ key: '__value_schema_id', value: fromHex(`01${'11'.repeat(16)}`) }]
  const [record] = await setUp().decoder.decode(SOURCE, [{ ...recordOf('54'), headers }])
  expect(record?.decoded?.value?.text).toBe('42')
})

it("reads plain and framed data by the user's own schema", async () => {
  const { seen, texts } = setUp(await compiled('AVRO', '"string"'))
  expect(await texts('0261', '0000000009 0262')).toEqual(['"a"', '"b"'])
  expect(seen.asked).toEqual([])
})

it('keeps a record on one line, with every digit', async () => {
  const json = Buffer.from('{\n "a b": 9007199254740993\n}').toString('hex')
  const records = await setUp().decoder.decode(SOURCE, [recordOf(`0000000002 ${json}`)])
  expect(records.map((it) => toJsonLine(SOURCE, it))[0]).toMatch(
    /^\{.*,"decoded":\{"value":\{"a b":9007199254740993\}\}\}$/,
  )
})

it.each(['decode', 'onDemand'] as const)(
  '%s forgets its schemas once records have named more than 10,000',
  async (method) => {
    const { seen, decoder } = setUp()
    const read = (...ids: number[]) =>
      decoder[method](
        SOURCE,
        ids.map((id) => recordOf(`00${id.toString(16).padStart(8, '0')}0261`)),
      )
    const askedFor = (id: number): number => seen.asked.filter((it) => it === id).length
    await read(...Array.from({ length: 10_000 }, (_, index) => index + 1))
    await read(1)
    expect(askedFor(1)).toBe(1)
    await read(10_001)
    await read(1)
    expect(askedFor(1)).toBe(2)
  },
)
