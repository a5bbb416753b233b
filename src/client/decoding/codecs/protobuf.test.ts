/** The bytes are worked out from Protobuf's encoding guide, not by the library under test. */
import { describe, expect, it } from 'vitest'
import { fromHex, toHex } from '../bytes.ts'
import { protobufCodec } from './protobuf.ts'

const KNOWN = ['any', 'duration', 'field_mask', 'struct', 'timestamp', 'wrappers']

function codecOf(fields: string, isProtoJson = false) {
  const text = `syntax = "proto3";
    ${KNOWN.map((it) => `import "google/protobuf/${it}.proto";`).join('')}
    import "google/type/money.proto";
    import "confluent/type/decimal.proto";
    enum State { NEW = 0; PAID = 1; }
    message M { ${fields.replaceAll('~', 'google.protobuf.')} }`
  return fileCodec(text, isProtoJson)
}

function fileCodec(text: string, isProtoJson = false) {
  return protobufCodec({ type: 'PROTOBUF', text, references: [] }, isProtoJson)
}

it.each([
  ['{"a":0.1}', 'float a = 1;', '0d cdcccc3d'],
  ['{"a":"18446744073709551615"}', 'uint64 a = 1;', '08 ffffffffffffffffff01'],
  ['{"a":"NEW","b":0,"c":false,"d":[]}', 'State a=1; int32 b=2; bool c=3; repeated M d=4;', ''],
  ['{}', 'optional int32 a = 1; M b = 2; oneof o { bool c = 3; }', ''],
  ['{"a":7}', 'State a = 1;', '08 07'],
  ['{"a":{"5":"PAID"}}', 'map<int64, State> a = 1;', '0a04 0805 1001'],
  ['{"a":"AP8="}', 'bytes a = 1;', '0a02 00ff'],
  ['{"a":"1970-01-01T00:00:01.000000002Z"}', 'google.protobuf.Timestamp a = 1;', '0a04 0801 1002'],
  ['{"a":[123.45]}', 'repeated confluent.type.Decimal a = 1;', '0a08 0a023039 1005 1802'],
  ['{"a":"","b":{"":""}}', 'bytes a = 1; map<string, bytes> b = 2;', '1204 0a00 1200'],
  ['{"a":{"currency_code":"","units":"5","nanos":0}}', 'google.type.Money a = 1;', '0a02 1005'],
  ['{"a":{"seconds":"1","nanos":0}}', '~Duration a = 1;', '0a02 0801'],
  ['{"a":{"value":"x"}}', '~StringValue a = 1;', '0a03 0a0178'],
  ['{"a":{"fields":{"k":{"boolValue":true}}}}', '~Struct a = 1;', '0a09 0a07 0a016b 1202 2001'],
])('shows and produces %s', (json, fields, hex) => {
  const codec = codecOf(fields)
  expect(codec.decode(fromHex(hex), false)).toBe(json)
  expect(toHex(codec.encode(json, true))).toBe(toHex(fromHex(`00 ${hex}`)))
})

it('shows the fields that the schema does not know', () => {
  expect(codecOf('int32 a = 1;').decode(fromHex('0801 1002'), false)).toBe(
    '{"a":1,"(not in the schema)":"10 02"}',
  )
})

it('takes a timestamp as a message too, and refuses text that is none', () => {
  const codec = codecOf('google.protobuf.Timestamp a = 1;')
  expect(toHex(codec.encode('{"a":{"seconds":1}}', true))).toBe('00 0a 02 08 01')
  expect(() => codec.encode('{"a":"soon"}', true)).toThrow('M.a cannot hold "soon"')
})

it('writes a chosen message with its indexes, or plain', () => {
  const text = 'syntax = "proto3"; package p; message A {} message B { message C { int32 c = 1; } }'
  const named = (message: string) =>
    protobufCodec({ type: 'PROTOBUF', text, references: [], message })
  expect(toHex(named('p.B.C').encode('{"c":1}', true))).toBe('04 02 00 08 01')
  expect(toHex(named('B.C').encode('{"c":1}', false))).toBe('08 01')
  expect(named('B.C').decode(fromHex('0801'), false)).toBe('{"c":1}')
  expect(() => named('C')).toThrow("no message 'C'; there are: A, B")
})

it.each([
  ['{"b":1}', 'int32 a = 1;', 'M.b cannot hold 1: M has no such field'],
  ['{"a":1.5}', 'int32 a = 1;', 'M.a cannot hold 1.5'],
  ['{"a":-1}', 'uint64 a = 1;', 'M.a cannot hold -1'],
  ['{"a":1e39}', 'float a = 1;', 'M.a cannot hold 1e39'],
  ['{"a":"a b"}', 'bytes a = 1;', 'M.a cannot hold "a b"'],
  ['{"a":[null]}', 'repeated int32 a = 1;', 'M.a.0 cannot hold null'],
  ['{"a":"OLD"}', 'State a = 1;', 'wanted one of NEW, PAID'],
  ['{"a":{"x":1}}', 'map<int32, int32> a = 1;', 'a key of M.a cannot hold "x"'],
  ['{"a":1,"b":2}', 'oneof o { int32 a = 1; int32 b = 2; }', 'M.b cannot hold 2: a is set too'],
  ['{"a_b":1,"aB":2}', 'int32 a_b = 1;', 'M.aB cannot hold 2: a_b is set too'],
  ['{"a":"1.5"}', '~Duration a = 1;', 'M.a cannot hold "1.5"'],
  ['{"a":{"@type":"x/Other"}}', '~Any a = 1;', 'neither the schema nor its imports have'],
])('refuses %s for %s', (json, fields, message) => {
  expect(() => codecOf(fields).encode(json, false)).toThrow(message)
})

it.each([
  ['0a05 0801', 'truncated'],
  ['0a01 1001', 'truncated'],
  ['1a01 ff', 'not valid'],
  ['0c', 'wire type 4'],
])('refuses the damaged bytes %s', (hex, message) => {
  const codec = codecOf('M a = 1; int32 b = 2; string c = 3;')
  expect(() => codec.decode(fromHex(hex), false)).toThrow(message)
})

it('writes no record that it would not read', () => {
  const required = fileCodec('message M { required int32 a = 1; }')
  expect(() => required.encode('{}', false)).toThrow('M.a is missing')
  const codec = codecOf('M a = 1;')
  const nested = (depth: number): string => `${'{"a":'.repeat(depth)}{}${'}'.repeat(depth)}`
  expect(codec.decode(codec.encode(nested(100), false), false)).toBe(nested(100))
  expect(() => codec.encode(nested(101), false)).toThrow('nested over 100 levels')
})

describe("Protobuf's own JSON mapping", () => {
  it.each([
    ['{"userName":"a"}', 'string user_name = 1; int32 left_out = 2;', '0a01 61'],
    ['{"e-mail":"a"}', 'string email = 1 [json_name = "e-mail"];', '0a01 61'],
    ['{"a":"1.500s"}', '~Duration a = 1;', '0a08 0801 1080cab5ee01'],
    ['{"a":"-0.000000001s"}', '~Duration a = 1;', '0a0b 10ffffffffffffffffff01'],
    ['{"a":"","b":"7"}', '~StringValue a = 1; ~Int64Value b = 2;', '0a00 1202 0807'],
    ['{"a":{"k":[null]}}', '~Struct a = 1;', '0a0d 0a0b 0a016b 1206 3204 0a02 0800'],
    ['{"a":null,"b":{}}', '~Value a = 1; ~Value b = 2;', '0a02 0800 1202 2a00'],
    ['{"a":"aB,c"}', '~FieldMask a = 1;', '0a08 0a03615f62 0a0163'],
    ['{"a":{"@type":"/M","b":1}}', '~Any a = 1; int32 b = 2;', '0a08 0a022f4d 12021001'],
  ])('is taken without an option, and shown with one: %s', (json, fields, hex) => {
    expect(toHex(codecOf(fields).encode(json, false))).toBe(toHex(fromHex(hex)))
    expect(codecOf(fields, true).decode(fromHex(hex), false)).toBe(json)
  })

  it('takes numbers as strings, enums as numbers, and the base64 of URLs', () => {
    const codec = codecOf('int32 a = 1; float b = 2; State c = 3; bytes d = 4;')
    const bytes = codec.encode('{"a":"1e2","b":"1.5","c":1,"d":"-_8"}', false)
    expect(codec.decode(bytes, false)).toBe('{"a":100,"b":1.5,"c":"PAID","d":"+/8="}')
  })

  it('takes an @type in a plain message only if it names that message', () => {
    const codec = codecOf('int32 a = 1;')
    expect(toHex(codec.encode('{"@type":"example.com/shop.M","a":1}', false))).toBe('08 01')
    expect(() => codec.encode('{"@type":"example.com/shop.N"}', false)).toThrow('no such field')
  })

  it('decides a Struct that fits both forms only with the option', () => {
    const [ours, protoJson] = [codecOf('~Struct a = 1;'), codecOf('~Struct a = 1;', true)]
    const [both, other] = ['{"a":{"fields":{}}}', '{"a":{"fields":{"k":1},"b":null}}']
    expect(protoJson.decode(ours.encode(both, false), false)).toBe('{"a":{}}')
    expect(protoJson.decode(protoJson.encode(both, false), false)).toBe(both)
    expect(protoJson.decode(ours.encode(other, false), false)).toBe(other)
  })
})

it.each([
  ['04 00 00', '0801', '{"a":1}'],
  ['04 00 02', '0a0178', '{"b":"x"}'],
  // Python's client also counts the entry of the map.
  ['04 00 02', '0801', '{"a":1}'],
  ['04 00 04', '0a0178', '{"b":"x"}'],
])('finds the nested message after a map at %s for %s', (indexes, hex, json) => {
  const codec = codecOf(
    'map<int32, int32> m = 1; message A { int32 a = 1; } message B { string b = 1; }',
  )
  expect(codec.decode(fromHex(indexes + hex), true)).toBe(json)
})

it.each([2023, 2024, 2026])('follows the features of the edition %i', (year) => {
  const codec = fileCodec(`edition = "${year}";
    message M {
      int32 a = 1;
      int32 b = 2 [features.field_presence = IMPLICIT];
      repeated int32 c = 3 [features.repeated_field_encoding = EXPANDED];
      M d = 4 [features.message_encoding = DELIMITED];
    }`)
  const json = '{"a":0,"b":0,"c":[1,2],"d":{"b":0,"c":[]}}'
  expect(toHex(codec.encode(json, false))).toBe('08 00 18 01 18 02 23 24')
  expect(codec.decode(fromHex('0800 1801 1802 2324'), false)).toBe(json)
})

it.each([
  'import "absent.proto"; message M { int32 a = 1; } message N { absent.T t = 1; }',
  'message M { int32 a = 1; } service S { rpc R (Absent) returns (Absent); }',
  'message M { int32 a = 1 [(pattern) = "\\d+", (kind) = pkg.Kind.ONE]; }',
  'message M { int32 a = 1; Inner b = 2; } message N { message Inner {} }',
])('reads by a file that the registry would not store: %s', (text) => {
  expect(fileCodec(`syntax = "proto3"; ${text}`).decode(fromHex('0801'), false)).toBe('{"a":1}')
})
