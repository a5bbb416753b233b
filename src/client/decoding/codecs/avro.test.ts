/** The bytes are worked out from Avro's specification, not by the library under test. */
import { expect, it } from 'vitest'
import { avroCodec } from './avro.ts'
import { fromHex, toHex } from '../bytes.ts'

const codecOf = (schema: unknown) =>
  avroCodec({ type: 'AVRO', text: JSON.stringify(schema), references: [] })
const logical = (type: string, logicalType: string) => ({ type, logicalType })
const fixed = (size: number, more: object) => ({ ...more, type: 'fixed', name: 'F', size })
const record = (...fields: object[]) => ({ type: 'record', name: 'R', fields })
const MONEY = { ...logical('bytes', 'decimal'), precision: 5, scale: 2 }

it.each([
  ['123.45', MONEY, '04 3039'],
  ['-0.01', MONEY, '02 ff'],
  ['1.28', MONEY, '04 0080'],
  ['0.00', MONEY, '02 00'],
  ['-123.45', fixed(4, MONEY), 'ffffcfc7'],
  ['18446744073709551617', { ...MONEY, precision: 20, scale: undefined }, '12 010000000000000001'],
  ['123.45', logical('bytes', 'big-decimal'), '08 04 3039 04'],
  ['5E+3', logical('bytes', 'big-decimal'), '06 02 05 05'],
  ['{"bytes":123.45}', ['null', MONEY], '02 04 3039'],
  [
    '{"k":[123.45]}',
    { type: 'map', values: { type: 'array', items: MONEY } },
    '02026b020430390000',
  ],
  [
    '{"a":0.01,"b":0.02}',
    record({ name: 'a', type: fixed(1, MONEY) }, { name: 'b', type: 'F' }),
    '01 02',
  ],
  ['"1969-12-31"', logical('int', 'date'), '01'],
  ['"00:00:01.000"', logical('int', 'time-millis'), 'd00f'],
  ['"00:00:00.001000"', logical('long', 'time-micros'), 'd00f'],
  ['"1970-01-01T00:00:01.000Z"', logical('long', 'timestamp-millis'), 'd00f'],
  ['"1969-12-31T23:59:59.999999Z"', logical('long', 'timestamp-micros'), '01'],
  ['"1970-04-15T05:59:59.254740993Z"', logical('long', 'timestamp-nanos'), '8280808080808020'],
  ['"1970-01-01T00:00:01.000"', logical('long', 'local-timestamp-millis'), 'd00f'],
  ['"P1M2DT0.003S"', fixed(12, { logicalType: 'duration' }), '01000000 02000000 03000000'],
  [
    '"00112233-4455-6677-8899-aabbccddeeff"',
    fixed(16, { logicalType: 'uuid' }),
    '00112233445566778899aabbccddeeff',
  ],
  ['0.1', 'float', 'cdcccc3d'],
  ['-0', 'double', '0000000000000080'],
  ['"-Infinity"', 'float', '000080ff'],
  ['{"isLosslessNumber":true}', record({ name: 'isLosslessNumber', type: 'boolean' }), '01'],
  // What a logical type cannot express, or an invalid one, is shown as the type below it.
  ['9223372036854775807', logical('long', 'timestamp-millis'), 'feffffffffffffffff01'],
  ['-1', logical('int', 'time-millis'), '01'],
  ['"09"', { ...MONEY, scale: 6 }, '04 3039'],
  ['"a"', logical('string', 'date'), '02 61'],
])('shows and produces %s (%#)', (json, schema, hex) => {
  const codec = codecOf(schema)
  expect(codec.decode(fromHex(hex), true)).toBe(json)
  expect(toHex(codec.encode(json, true))).toBe(toHex(fromHex(hex)))
})

it.each([
  ['"123.45"', MONEY, '04 3039'],
  ['1.5', MONEY, '04 0096'],
  ['1e2', MONEY, '04 2710'],
  ['1000', logical('long', 'timestamp-millis'), 'd00f'],
  ['"1970-01-01T01:00:01+01:00"', logical('long', 'timestamp-millis'), 'd00f'],
  ['{}', record({ name: 'a', type: MONEY, default: '09' }), '04 3039'],
])('also takes %s', (json, schema, hex) => {
  expect(toHex(codecOf(schema).encode(json, true))).toBe(toHex(fromHex(hex)))
})

it.each([
  ['1.234', MONEY],
  ['1234.5', MONEY],
  ['"abc"', MONEY],
  ['9.99', fixed(1, MONEY)],
  ['"2023-02-29"', logical('int', 'date')],
  ['"1970-01-01T00:00:00.0001Z"', logical('long', 'timestamp-millis')],
  ['"1970-01-01T00:00:00"', logical('long', 'timestamp-millis')],
  ['"€"', 'bytes'],
  ['1e39', 'float'],
  ['1', 'boolean'],
  ['2147483648', 'int'],
  ['9223372036854775808', 'long'],
  ['{}', { type: 'array', items: 'int' }],
  ['[]', { type: 'map', values: 'int' }],
  ['[]', record()],
  ['true', 'long'],
  ['{"b":1}', record({ name: 'a', type: 'int', default: 0 })],
])('refuses to store something else for %s', (json, schema) => {
  expect(() => codecOf(schema).encode(json, true)).toThrow(/cannot hold/)
})

it.each([MONEY, fixed(2, MONEY)])(
  "no decimal in Avro's own JSON becomes another (%#)",
  (schema) => {
    const codec = codecOf(schema)
    const outcomeOf = (text: string): string => {
      try {
        codec.encode(JSON.stringify(text), true)
        return ''
      } catch (error) {
        return (error as Error).message
      }
    }
    // All strings of two characters that look like a number lie in this range.
    for (let unscaled = 0x2d00; unscaled < 0x3a00; unscaled++) {
      const text = String.fromCharCode(unscaled >> 8, unscaled & 255)
      expect(outcomeOf(text)).toContain(`means ${(unscaled / 100).toFixed(2)} by it`)
    }
    expect(outcomeOf('09')).toContain('cannot hold "09"')
    expect(outcomeOf('12')).toContain('cannot hold "12"')
    expect(outcomeOf('123.45')).toBe('')
  },
)

it('reads a record whose schema has an invalid default', () => {
  const schema = record({ name: 'a', type: ['string', 'null'], default: null })
  expect(codecOf(schema).decode(fromHex('02'), true)).toBe('{"a":null}')
})

it.each([
  ['{"a":{}}', 'R.a.b is missing'],
  ['{"a":{"b":"X"}}', 'R.a.b cannot hold "X": wanted one of NEW'],
  ['{"a":{"b":"NEW","c":1}}', 'R.a.c cannot hold 1: wanted null or {"int":...} or {"string":...}'],
])('names the field that is wrong in %s', (json, message) => {
  const b = { name: 'b', type: { type: 'enum', name: 'E', symbols: ['NEW'] } }
  const c = { name: 'c', type: ['null', 'int', 'string'], default: null }
  const schema = record({ name: 'a', type: ['null', { ...record(b, c), name: 'Inner' }] })
  expect(() => codecOf(schema).encode(json, true)).toThrow(message)
})

it('takes an optional value without the name of its branch', () => {
  expect(toHex(codecOf(['null', 'string']).encode('"a"', true))).toBe('02 02 61')
})

it.each([
  { type: 'array', items: 'null' },
  { type: 'map', values: 'null' },
])('does not believe a count of two billion in %j', (schema) => {
  expect(() => codecOf(schema).decode(fromHex('feffffff0f'), true)).toThrow('truncated')
})

it('counts the empty items of all blocks together', () => {
  const thousandNulls = 'd00f'
  const decode = (blocks: number) =>
    codecOf({ type: 'array', items: 'null' }).decode(
      fromHex(`${thousandNulls.repeat(blocks)}00`),
      true,
    )
  expect(JSON.parse(decode(100))).toHaveLength(100_000)
  expect(() => decode(101)).toThrow('more than 100000 empty items')
})

it.each([
  [{ type: 'map', values: 'int' }, '02 02 61', 'truncated buffer'],
  [{ type: 'array', items: 'string' }, '04 01 01 00', /truncated|length/],
  [{ type: 'array', items: 'int' }, '00 00', 'trailing data'],
  [['null', 'int'], '04', 'invalid union index: 2'],
])('refuses %j in the bytes %s', (schema, hex, message) => {
  expect(() => codecOf(schema).decode(fromHex(hex), true)).toThrow(message)
})

it('reads blocks that give their size', () => {
  const codec = codecOf({ type: 'array', items: 'int' })
  expect(codec.decode(fromHex('03 04 02 04  02 06  00'), true)).toBe('[1,2,3]')
})

it.each([
  [['string', 'null'], null, '02'],
  [['null', 'int', 'double'], 1.5, '04 000000000000f83f'],
  [['null', record({ name: 'b', type: 'long', default: 7 })], {}, '02 0e'],
  [
    [record({ name: 'b', type: 'int' }), { type: 'map', values: 'string' }],
    { b: 'x' },
    '02 02 0262 0278 00',
  ],
  [{ type: 'array', items: ['null', 'string'] }, ['a', null], '04 020261 00 00'],
  [logical('long', 'timestamp-millis'), 0, '00'],
  ['bytes', '', '00'],
])('writes the default of a missing field of the type %j', (type, value, hex) => {
  const schema = { ...record({ name: 'a', type, default: value }), name: 'Outer' }
  expect(toHex(codecOf(schema).encode('{}', true))).toBe(toHex(fromHex(hex)))
})

it('refuses an invalid default only when a record needs it', () => {
  const codec = codecOf(record({ name: 'a', type: 'string', default: null }))
  expect(toHex(codec.encode('{"a":""}', true))).toBe('00')
  expect(() => codec.encode('{}', true)).toThrow('the default of R.a cannot hold null')
})

it('works with a type that two references define, and with a hyphen in a namespace', () => {
  const item = { ...record({ name: 'x', type: 'int' }), name: 'my-shop.Item' }
  const references = ['Made', 'Sold'].map((name) => ({
    name,
    text: JSON.stringify({ ...record({ name: 'item', type: item }), name }),
  }))
  const codec = avroCodec({ type: 'AVRO', text: '["Made","Sold"]', references })
  const json = '{"Sold":{"item":{"x":1}}}'
  expect(toHex(codec.encode(json, true))).toBe('02 02')
  expect(codec.decode(fromHex('02 02'), true)).toBe(json)
})

it.each([
  [
    ['null', { type: 'record', fields: [{ name: 'a', type: 'int' }] }],
    '02 02',
    '{"record":{"a":1}}',
  ],
  [{ type: 'enum', name: 'E', symbols: ['A'], default: 'B' }, '00', '"A"'],
  [record({ name: 'a', type: 'float', default: 'none', aliases: null }), '00000000', '{"a":0}'],
])('reads by the schema %j, which the registry would not store', (schema, hex, json) => {
  expect(codecOf(schema).decode(fromHex(hex), true)).toBe(json)
})

it('drops no value of a key that is given twice', () => {
  const codec = codecOf({ type: 'map', values: 'int' })
  expect(() => codec.encode('{"a":1,"a":2}', true)).toThrow('two values for the key "a"')
})

it.each([
  ['string', '"a\\ud83d"'],
  [{ type: 'map', values: 'int' }, '{"a\\ud83d":1}'],
])('refuses half of a surrogate pair in %j, which UTF-8 cannot store', (schema, json) => {
  expect(() => codecOf(schema).encode(json, true)).toThrow('cannot hold')
})

it('refuses a schema that makes millions of empty records out of no byte', () => {
  let type = { ...record(), name: 'R0' }
  for (let level = 1; level <= 20; level++) {
    const twice = record({ name: 'a', type }, { name: 'b', type: type.name })
    type = { ...twice, name: `R${level}` }
  }
  expect(() => void codecOf(type).decode(new Uint8Array(), true)).toThrow(
    '0 bytes decode to more than',
  )
})
