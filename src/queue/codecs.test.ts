import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { plainJson, richJson } from './codecs.ts'

const roundTrip = (value: unknown): unknown => richJson.decode(Buffer.from(richJson.encode(value)))

describe('the default codec', () => {
  it.each([
    ['Map', new Map([[1, 2]])],
    ['Set', new Set([1])],
    ['Error', Object.assign(new TypeError('no'), { code: 'E' })],
    ['number NaN', NaN],
    ['number -Infinity', -Infinity],
    ['invalid Date', new Date(NaN)],
    ['Uint8Array', Uint8Array.of(1)],
    ['ArrayBuffer', new ArrayBuffer(1)],
    ['RegExp', /a/],
    ['Promise', Promise.resolve(1)],
  ])('refuses the %s, and says where it is', (type, value) => {
    const encode = () => plainJson(() => {}).encode({ order: [1, { item: value }] })
    expect(encode).toThrow(`JSON would destroy the ${type} at order.1.item`)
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
      }),
      { seed: 1 },
    )
  })

  it('writes plain values as plain JSON, and refuses an Error and a cycle', () => {
    expect(richJson.encode({ a: [1, 'b'] })).toBe('{"a":[1,"b"]}')
    expect(() => richJson.encode(new Set([new Error('no')]))).toThrow('would destroy the Error')
    const cycle = new Map<string, unknown>()
    expect(() => richJson.encode(cycle.set('self', cycle))).toThrow('contains itself')
  })
})
