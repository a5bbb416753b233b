/** Avro's codec has a quick way for small integers and plain text. Simple models judge both ways. */
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { avroCodec } from './avro.ts'

const codecOf = (schema: unknown) =>
  avroCodec({ type: 'AVRO', text: JSON.stringify(schema), references: [] })

function varint(value: bigint | number): Buffer {
  const bytes = []
  let rest = value < 0 ? -2n * BigInt(value) - 1n : 2n * BigInt(value)
  for (; rest > 127n; rest /= 128n) bytes.push(Number(rest % 128n) + 128)
  return Buffer.of(...bytes, Number(rest))
}

const sized = (bytes: Buffer): Buffer => Buffer.concat([varint(bytes.length), bytes])

it.each([
  ['int', 32],
  ['long', 64],
])(
  'a value of the type %s near any power of two or ten is stored exactly, or refused',
  (type, bits) => {
    const codec = codecOf(type)
    const powers = Array.from({ length: 66 }, (_, it) => [2n ** BigInt(it), 10n ** BigInt(it % 20)])
    for (const power of powers.flat()) {
      for (const value of [-1n, 0n, 1n].flatMap((it) => [power + it, -power + it])) {
        const stored = () => Buffer.from(codec.encode(String(value), false))
        const fits = BigInt.asIntN(bits, value) === value
        if (!fits) expect(stored).toThrow('cannot hold')
        else expect([stored(), codec.decode(stored(), false)]).toEqual([varint(value), `${value}`])
      }
    }
  },
)

const PIECES = [
  'a',
  'b'.repeat(31),
  ' ',
  '"',
  '\\',
  '\n',
  '\x1f',
  '\x7f',
  '\x80',
  'é',
  'Ā',
  '\ufeff',
  '😀',
]
const text = fc.array(fc.constantFrom(...PIECES), { maxLength: 4 }).map((it) => it.join(''))

it('strings are stored as their UTF-8, and a later record changes no earlier one', async () => {
  const codec = codecOf('string')
  await fc.assert(
    fc.property(fc.array(text, { minLength: 10 }), (texts) => {
      const stored = texts.map((it) => codec.encode(JSON.stringify(it), false))
      expect(stored.map((it) => Buffer.from(it))).toEqual(texts.map((it) => sized(Buffer.from(it))))
    }),
  )
})

it('any bytes in the keys and values of a map are shown as JSON.stringify shows their text', async () => {
  const codec = codecOf({ type: 'map', values: { type: 'array', items: 'string' } })
  const bytes = fc.oneof(
    text.map((it) => Buffer.from(it)),
    fc.uint8Array({ maxLength: 2 }).map((it) => Buffer.from(it)),
  )
  const block = (items: Buffer[]): Buffer =>
    Buffer.concat(items.length > 0 ? [varint(items.length), ...items, varint(0)] : [varint(0)])
  await fc.assert(
    fc.property(fc.array(fc.tuple(bytes, fc.array(bytes))), (entries) => {
      const stored = block(
        entries.map(([key, items]) => Buffer.concat([sized(key), block(items.map(sized))])),
      )
      const last = new Map(entries.map(([key, items]) => [String(key), items.map(String)]))
      const shown = [...last].map((pair) => pair.map((it) => JSON.stringify(it)).join(':'))
      expect(codec.decode(stored, false)).toBe(`{${shown.join()}}`)
    }),
    { numRuns: 100 },
  )
})
