import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { plainJson, richJson } from './codecs.ts'

const roundTrip = (value: unknown): unknown => richJson.decode(Buffer.from(richJson.encode(value)))

describe('the default codec', () => {
  it.each([
    ['Map', new Map([[1, 2]])],
    ['Set', new Set([1])],
    ['Error', new TypeError('no')],
    ['number NaN', NaN],
    ['number -Infinity', -Infinity],
    ['invalid Date', new Date(NaN)],
    ['DataView', new DataView(new ArrayBuffer(1))],
    ['ArrayBuffer', new ArrayBuffer(1)],
    ['RegExp', /a/],
    ['Promise', Promise.resolve(1)],
  ])('refuses the %s, and says where it is', (type, value) => {
    const encode = () => plainJson(() => {}).encode({ order: [1, { item: value }] })
    expect(encode).toThrow(`JSON would destroy the ${type} at order.1.item`)
  })

  it.each([
    ['Uint8Array', Uint8Array.of(1)],
    ['Float32Array', Float32Array.of(0.5)],
    ['Error', Object.assign(new TypeError('no'), { code: 'E' })],
  ])('stores the data of the %s as JSON does, with a warning', (type, value) => {
    const warnings: string[] = []
    const text = plainJson((it) => warnings.push(it)).encode([value, value])
    expect([text, warnings]).toEqual([JSON.stringify([value, value]), [type]])
  })

  it('encodes lossless values just as JSON does, and warns once for a Date and once for a Buffer', () => {
    class Order {
      id = 1
      send = (): void => {}
    }
    const warnings: string[] = []
    const codec = plainJson((type) => warnings.push(type))
    const plain = [new Order(), new URL('https://example.com'), { none: undefined }, [undefined]]
    expect([codec.encode(plain), warnings]).toEqual([JSON.stringify(plain), []])
    expect(codec.encode([Object(1), Object(false)])).toBe('[1,false]')
    const changed = [new Date(0), Buffer.from('a'), new Date(1), Buffer.from('b')]
    for (const value of changed) expect(codec.encode({ value })).toBe(JSON.stringify({ value }))
    expect(warnings).toEqual(['Date', 'Buffer'])
  })
})

describe('richJson', () => {
  it('round-trips any nesting of the types that it supports', () => {
    const leaves = [
      fc.date(),
      fc.bigInt(),
      fc.uint8Array(),
      fc.uint8Array().map((bytes) => Buffer.from(bytes)),
      fc.constantFrom(NaN, Infinity, 1.5, null, true, 'Date', '$hw', { $hw: ['Date', 0] }),
    ]
    const key = fc.constantFrom('a', '$hw', '__proto__')
    const values = fc.anything({ values: leaves, key, withMap: true, withSet: true })
    fc.assert(
      fc.property(values, (value) => {
        expect(roundTrip(value)).toStrictEqual(value)
        expect(roundTrip([{ toJSON: () => value }])).toStrictEqual([value])
      }),
      { seed: 1 },
    )
  })

  it('calls toJSON as JSON does', () => {
    const itself = { id: 1, toJSON: (): unknown => itself }
    const value = { itself, named: { toJSON: (key: string) => key }, none: { toJSON() {} } }
    expect(richJson.encode(value)).toBe(JSON.stringify(value))
  })

  it('decodes any JSON with forged tags, into a value that is no larger than its text', () => {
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
    fc.assert(property, { seed: 1, numRuns: 1000 })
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
    expect(() => richJson.encode(new Set([new Error('no')]))).toThrow('would destroy the Error')
    const cycle = new Map<string, unknown>()
    expect(() => richJson.encode(cycle.set('self', cycle))).toThrow('contains itself')
  })
})
