import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { plainJson, richJson } from './codecs.ts'

const roundTrip = (value: unknown): unknown => richJson.decode(Buffer.from(richJson.encode(value)))

class Price {
  readonly #cents = 1
  cents = () => this.#cents
}

describe('the default codec', () => {
  it.each([
    ['Map', new Map([[1, 2]])],
    ['Set', new Set([1])],
    ['TypeError', Object.assign(new TypeError('no'), { code: 'E' })],
    ['number NaN', NaN],
    ['number -Infinity', -Infinity],
    ['Date', new Date(0)],
    ['Buffer', Buffer.from('a')],
    ['Float32Array', Float32Array.of(0.5)],
    ['Price', new Price()],
    ['URL', new URL('https://example.com')],
    ['function value', () => {}],
    ['DataView', new DataView(new ArrayBuffer(1))],
    ['ArrayBuffer', new ArrayBuffer(1)],
    ['RegExp', /a/],
    ['Promise', Promise.resolve(1)],
  ])('refuses the %s, and says where it is', (type, value) => {
    const encode = () => plainJson.encode({ order: [1, { item: value }] })
    expect(encode).toThrow(new RegExp(`JSON cannot keep the ${type} at order.1.item.*richJson`))
  })

  it('encodes other values just as JSON does', () => {
    const plain = [{ none: undefined, text: 'ü' }, Object.create(null), [1.5, null, true]]
    expect(plainJson.encode(plain)).toBe(JSON.stringify(plain))
  })
})

describe('richJson', () => {
  it('round-trips any nesting of the types that it supports', async () => {
    const leaves = [
      fc.date(),
      fc.bigInt(),
      fc.uint8Array(),
      fc.uint8Array().map((bytes) => Buffer.from(bytes)),
      fc.constantFrom(NaN, Infinity, 1.5, null, true, 'Date', '$hw', { $hw: ['Date', 0] }),
    ]
    const key = fc.constantFrom('a', '$hw', '__proto__')
    const values = fc.anything({ values: leaves, key, withMap: true, withSet: true })
    await fc.assert(
      fc.property(values, (value) => {
        expect(roundTrip(value)).toStrictEqual(value)
      }),
      { seed: 1 },
    )
  })

  it.each([
    ['Price', new Price()],
    ['object with a method toJSON', { toJSON: () => 1 }],
  ])('refuses the %s, as the default codec does', (type, value) => {
    expect(() => richJson.encode(new Map([[1, value]]))).toThrow(`cannot keep the ${type}`)
  })

  it('decodes any JSON with forged tags, into a value that is no larger than its text', async () => {
    const sizeOf = (value: unknown): number => {
      if (typeof value === 'string' || value instanceof Uint8Array) return value.length
      if (typeof value !== 'object' || value === null) return 1
      const items = value instanceof Map || value instanceof Set ? [...value] : Object.values(value)
      return items.reduce((sum: number, item) => sum + sizeOf(item), 1)
    }
    const type = fc.constantFrom(
      ...'Date Buffer Uint8Array Map Set BigInt Number Object valueOf'.split(' '),
    )
    const leaf = fc.constantFrom<unknown>(
      { length: 1e5 },
      1e5,
      1e300,
      '12',
      'QUJD',
      'NaN',
      '?',
      null,
      { toString: 1 },
    )
    const { tag } = fc.letrec((tie) => ({
      tag: fc.record({ $hw: fc.tuple(type, tie('any')) }),
      any: fc.oneof({ maxDepth: 4 }, leaf, tie('tag'), fc.array(tie('any'), { maxLength: 2 })),
    }))
    const property = fc.property(tag, (value) => {
      const bytes = Buffer.from(JSON.stringify(value))
      expect(sizeOf(richJson.decode(bytes))).toBeLessThanOrEqual(bytes.length)
    })
    await fc.assert(property, { seed: 1, numRuns: 1000 })
  })

  it.each([
    { $hw: ['Buffer', { length: 9 }] },
    { $hw: ['Number', '1'] },
    { $hw: ['Set', []], id: 1 },
  ])('leaves %j as it is', (value) => {
    expect(richJson.decode(Buffer.from(JSON.stringify(value)))).toEqual(value)
  })

  it('writes plain values as plain JSON, and refuses an Error and a cycle', () => {
    expect(richJson.encode({ a: [1, 'b'] })).toBe('{"a":[1,"b"]}')
    expect(() => richJson.encode(new Set([new Error('no')]))).toThrow('cannot keep the Error')
    const cycle = new Map<string, unknown>()
    expect(() => richJson.encode(cycle.set('self', cycle))).toThrow('contains itself')
  })
})
