/** The bytes are worked out from Protobuf's encoding guide, not by the library under test. */
import { expect, it } from 'vitest'
import { fromHex, toHex } from '../bytes.ts'
import { protobufCodec } from './protobuf.ts'

function codecOf(fields: string) {
  const text = `syntax = "proto3";
    import "google/protobuf/timestamp.proto";
    import "confluent/type/decimal.proto";
    enum State { NEW = 0; PAID = 1; }
    message M { ${fields} }`
  return protobufCodec({ type: 'PROTOBUF', text, references: [] })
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
