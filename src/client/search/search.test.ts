import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { compile } from '../decoding/codecs/index.ts'
import { writeFrame } from '../decoding/index.ts'
import type { LineRecord, Schema } from '../decoding/index.ts'
import {
  cluesOf,
  clueTest,
  doubtsOf,
  joinPaths,
  judgeByClues,
  Matcher,
  parseNamed,
} from './index.ts'
import type { Decode, Filter } from './index.ts'

const bytes = (text: string): Buffer => Buffer.from(text)
const RECORD: LineRecord = {
  offset: 0,
  timestampMs: 100,
  key: bytes('customer-773'),
  value: bytes('Grüße (a.b)'),
  headers: [
    { key: 'Source', value: bytes('app') },
    { key: 'Source', value: bytes('a=b') },
    { key: 'none', value: null },
  ],
}
const plain: Decode = () => null
const field = (...texts: string[]): Filter => ({ fields: texts.map(parseNamed) })
const header = (text: string): Filter => ({ headers: [parseNamed(text)] })

it.each<[Filter, boolean | null]>([
  [{ key: 'customer-7' }, false],
  [{ key: 'customer-773' }, true],
  [{ key: 'CUSTOMER-773' }, false],
  [{ key: 'CUSTOMER-773', ignoresCase: true }, true],
  [{ key: 'CUSTOMER.773', ignoresCase: true }, false],
  [{ key: 'CUSTOMER-7', ignoresCase: true }, false],
  [header('Source=a=b'), true],
  [header('Source=ap'), false],
  [header('source'), false],
  [header('none'), true],
  [header('none='), false],
  [{ text: 'GRÜ', ignoresCase: true }, true],
  [{ text: 'GRÜ' }, false],
  [{ text: '(a.b' }, true],
  [{ sinceMs: 100, untilMs: 101 }, true],
  [{ untilMs: 100 }, false],
  [{ sinceMs: 101 }, false],
  [{ key: 'customer-773', text: 'other' }, false],
  [field('a=1'), null],
  [{ ...field('a=1'), text: 'other' }, false],
])('%j gives %s', (filter, wanted) => {
  expect(new Matcher(filter).judge(RECORD, plain)).toBe(wanted)
})

it.each([
  ['01312d00', '20000000', true],
  ['01312d00', '2000000', false],
  ['1122334455667788', '1234605616436508552', true],
])('the key %s, too large to be shown as a number, is %s: %s', (hex, key, wanted) => {
  const record = { ...RECORD, key: Buffer.from(hex, 'hex') }
  expect(new Matcher({ key }).judge(record, plain)).toBe(wanted)
})

it.each([
  ['id=9007199254740993', '{"id":9007199254740993}', true],
  ['id=9007199254740993', '{"id":9007199254740992,"other":9007199254740993}', false],
  ['id=9007199254740993', '{"id":"9007199254740993"}', true],
  ['sum=1.5', '{"sum":15.0e-1}', true],
  ['sum=100', '{"sum":1e2}', true],
  ['sum=0', '{"sum":-0.0}', true],
  ['sum=', '{"sum":0}', false],
  ['zip=1', '{"zip":"01"}', false],
  ['a.b=x', '{"a":[{"b":"y"},{"b":["x"]}]}', true],
  ['a.0.b=x', '{"a":[{"b":"y"},{"b":"x"}]}', false],
  ['a.1.b=x', '{"a":[{"b":"y"},{"b":"x"}]}', true],
  ['a.b.c=true', '{"a.b":{"c":true}}', true],
  ['a=x', '{"a":{"string":"x"}}', false],
  ['a=null', '{"a":null}', true],
  ['a', '{"a":null}', false],
  ['a', '{"a":{}}', true],
  ['constructor', '{}', false],
  ['a=1', '{"a":', null],
  ['a=1', `${'['.repeat(50_000)}${']'.repeat(50_000)}`, null],
])('the field %s (%#)', (condition, json, wanted) => {
  expect(new Matcher(field(condition)).judge({ ...RECORD, value: bytes(json) }, plain)).toBe(wanted)
})

it('decodes only what the stored bytes leave open', () => {
  const asked: string[] = []
  const decode: Decode = (_, part) => {
    asked.push(part)
    return part === 'key' ? { format: 'Avro', text: '"ann"', isJson: true } : 'undecoded'
  }
  const judge = (filter: Filter) => new Matcher(filter).judge(RECORD, decode)
  expect([judge({ ...field('a'), sinceMs: 101 }), asked]).toEqual([false, []])
  expect([judge({ key: 'ann' }), asked]).toEqual([true, ['key']])
  expect([judge({ key: 'an' }), judge({ text: 'bob' }), judge(field('a'))]).toEqual([
    false,
    null,
    null,
  ])
})

it('names the paths that no record had', () => {
  const matcher = new Matcher(field('a', 'b'))
  matcher.judge({ ...RECORD, value: bytes('{"a":1}') }, plain)
  expect(doubtsOf(0, joinPaths(matcher.paths, { a: false }))).toEqual([
    'No record that was decoded has the field "b"',
  ])
})

const SCHEMA: Schema = {
  type: 'AVRO',
  references: [{ name: 'x.State', text: '{"type":"enum","name":"x.State","symbols":["a","NEW"]}' }],
  text: `{"type":"record","name":"Node","namespace":"x","fields":[
    {"name":"v","type":["null","string","long"]},
    {"name":"state","type":"State"},
    {"name":"one","type":{"type":"record","name":"One","fields":[{"name":"string","type":"string"}]}},
    {"name":"tags","type":["null",{"type":"map","values":{"type":"array","items":"int"}}]},
    {"name":"list","type":{"type":"array","items":"int"}},
    {"name":"day","type":{"type":"int","logicalType":"date"}},
    {"name":"next","type":["null","Node"]}]}`,
}
const codec = await compile(SCHEMA)
const byAvro: Decode = ({ value }) => {
  const text = codec.decode(value ?? new Uint8Array(), false)
  return { format: 'Avro', text, isJson: true, codec }
}
const node = (v: string, next = 'null'): string =>
  `{"v":${v},"state":"NEW","one":{"string":"b"},"tags":{"map":{"k.1":[5,-300]}},"list":[6,7],"day":"2024-02-29","next":${next}}`
const NESTED = codec.encode(
  node('{"string":"Ä"}', `{"x.Node":${node('{"long":-9007199254740993}')}}`),
  false,
)

it.each([
  ['v=Ä', true, 'passes'],
  ['v.string=Ä', true, 'passes'],
  ['v=B', false, 'drops'],
  ['next.v=-9007199254740993', true, 'passes'],
  ['next.x.Node.v.long=-9007199254740993', true, 'passes'],
  ['next.v=-9007199254740992', false, 'drops'],
  ['next.next=null', true, 'passes'],
  ['tags.k.1=-300', true, 'passes'],
  ['list.1=7', true, 'passes'],
  ['tags.k.1.1=-3e2', true, 'passes'],
  ['state=NEW', true, 'passes'],
  ['day=2024-02-29', true, 'passes'],
  // A record with one field is no union.
  ['one=b', false, 'drops'],
  ['one.string=b', true, 'passes'],
])('in Avro, %s gives %s, and its clue %s the record', (condition, wanted, byClue) => {
  const filter = field(condition)
  expect(new Matcher(filter).judge({ ...RECORD, value: NESTED }, byAvro)).toBe(wanted)
  expect(clueTest(cluesOf(filter, codec))(NESTED) ? 'passes' : 'drops').toBe(byClue)
})

it('no clue drops a record that matches', async () => {
  const values = fc.oneof(
    fc.string({ unit: 'grapheme' }).map((it) => [it, `{"string":${JSON.stringify(it)}}`] as const),
    fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n).map((it) => [`${it}`, `{"long":${it}}`] as const),
  )
  await fc.assert(
    fc.property(values, fc.boolean(), ([text, json], ignoresCase) => {
      const wanted = ignoresCase ? text.replaceAll(/[a-zä]/g, (it) => it.toUpperCase()) : text
      const filter = { ...field(`v=${wanted}`), ignoresCase }
      const value = codec.encode(node(json), false)
      expect(new Matcher(filter).judge({ ...RECORD, value }, byAvro)).toBe(true)
      expect(clueTest(cluesOf(filter, codec), ignoresCase)(value)).toBe(true)
    }),
  )
})

it('does not doubt a path that the schema has', () => {
  const matcher = new Matcher(field('next.next.v=a'))
  expect(matcher.judge({ ...RECORD, value: NESTED }, byAvro)).toBe(false)
  expect(doubtsOf(0, matcher.paths)).toEqual([])
})

it('finds no hex in what a schema decodes', () => {
  const matcher = new Matcher({ text: 'c3' })
  const record = { ...RECORD, key: null, value: NESTED }
  expect([matcher.judge(record, plain), matcher.judge(record, byAvro)]).toEqual([true, false])
})

it('finds a long key whose bytes happen to fit a schema', () => {
  const record = { ...RECORD, key: Buffer.from('0000000001046162', 'hex') }
  const decode: Decode = () => ({ format: 'Avro', text: '"ab"', isJson: true })
  expect(new Matcher({ key: String(0x1046162) }).judge(record, decode)).toBe(true)
})

it('gives no clue for a text that stands for damaged bytes', () => {
  expect(cluesOf(field('v=a\ufffd'), codec)).toEqual([])
})

it('spares decoding by the clues of each schema, in any letter case', async () => {
  // The second version stores the field as an enum, without its text.
  const versions = await Promise.all(
    ['"string"', '{"type":"enum","name":"E","symbols":["NEW","PAID"]}'].map(async (type) => {
      const text = `{"type":"record","name":"R","fields":[{"name":"state","type":${type}}]}`
      const schema: Schema = { type: 'AVRO', text, references: [] }
      return compile(schema)
    }),
  )
  const filter = { ...field('state=paid'), ignoresCase: true }
  const judge = judgeByClues(new Matcher(filter), filter)
  let decoded = 0
  const verdicts = versions.flatMap((version, index) =>
    ['NEW', 'NEW', 'PAID'].map((state) => {
      const text = `{"state":"${state}"}`
      return judge({ ...RECORD, value: writeFrame(index + 1, version.encode(text, true)) }, () => {
        decoded += 1
        return { format: 'Avro', text, isJson: true, codec: version }
      })
    }),
  )
  expect([verdicts, decoded]).toEqual([[false, false, true, false, false, true], 5])
})

it.each<[Filter, string | null, boolean | null]>([
  [{ key: '"ann"' }, '"ann"', true],
  [{ key: 'ann' }, '"ann"', true],
  [{ key: 'ann' }, '["ann"]', false],
  [{ key: 'ann' }, null, null],
  [{ text: 'ann' }, '"ann"', true],
  [{ text: 'ann' }, null, null],
  [{ text: 'a=b' }, null, true],
  [{ text: 'Sour' }, null, true],
])('%j in a record whose key is decoded as %s gives %s', (filter, text, wanted) => {
  const decode: Decode = (_, part) => {
    if (part === 'value') return null
    return text === null ? 'undecoded' : { format: 'Avro', text, isJson: true }
  }
  expect(new Matcher(filter).judge(RECORD, decode)).toBe(wanted)
})

it('a tombstone has no field', () => {
  expect(new Matcher(field('a')).judge({ ...RECORD, value: null }, plain)).toBe(false)
})
