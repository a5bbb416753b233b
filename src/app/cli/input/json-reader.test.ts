import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { JsonReader } from './json-reader.ts'
import type { InputPosition } from './json-reader.ts'

/** The values and their own texts, from `text` in chunks of `size` bytes. */
function read(
  text: string,
  size = 1000,
): { values: unknown[]; texts: string[]; place: InputPosition } {
  const place: InputPosition = { number: 0 }
  const reader = new JsonReader(place)
  const values: unknown[] = []
  const texts: string[] = []
  const bytes = Buffer.from(text)
  for (let at = 0; at < bytes.length; at += size) {
    for (const item of reader.read(bytes.subarray(at, at + size))) {
      values.push(item.value)
      texts.push(item.bytes.toString())
    }
  }
  reader.end()
  return { values, texts, place }
}

const layouts: Readonly<Record<string, (rows: readonly object[]) => string>> = {
  'one a line': (rows) => rows.map((row) => `${JSON.stringify(row)}\n`).join(''),
  'lines that end as on Windows, blank ones among them': (rows) =>
    rows.map((row) => `${JSON.stringify(row)}\r\n \r\n`).join(''),
  'lines that end as on old Macs': (rows) => rows.map((row) => `${JSON.stringify(row)}\r`).join(''),
  'over several lines': (rows) => rows.map((row) => JSON.stringify(row, null, 2)).join('\n'),
  'side by side': (rows) => rows.map((row) => JSON.stringify(row)).join(''),
  'lines cut out of a list': (rows) => rows.map((row) => `${JSON.stringify(row)},\n`).join(''),
  'a list': (rows) => JSON.stringify(rows),
  'a list over several lines': (rows) => `${JSON.stringify(rows, null, '\t')}\n`,
  'lists one after another': (rows) => rows.map((row) => JSON.stringify([row])).join('\n'),
  'files with marks, joined': (rows) =>
    rows.map((row) => `\ufeff${JSON.stringify(row)}\n`).join(''),
}

describe('JsonReader', () => {
  it.each(Object.keys(layouts))('reads objects however they arrive: %s', async (name) => {
    const text = fc.oneof(fc.string(), fc.constantFrom('}', '{"', '\\', '],[', 'ü\n'))
    const rows = fc.array(fc.dictionary(text, fc.oneof(text, fc.jsonValue({ maxDepth: 2 }))), {
      maxLength: 4,
    })
    await fc.assert(
      fc.property(rows, fc.integer({ min: 1, max: 40 }), (objects, size) => {
        // Compares texts, not values. Once an object with the key `\` exists, JSON.parse of Node
        // 24.21 can read the key `"` of a similar object as `\` too.
        const { texts } = read(layouts[name]?.(objects) ?? '', size)
        const compact = texts.map((json) => json.replaceAll(/("(?:[^"\\]|\\.)*")|\s/g, '$1'))
        expect(compact).toEqual(objects.map((object) => JSON.stringify(object)))
      }),
    )
  })

  it.each([1, 1000])('parses each object, in chunks of %i bytes', (size) => {
    const rows = [{ a: '}', b: [1, { c: null }] }, {}, { ü: '\\"' }]
    for (const layout of Object.values(layouts))
      expect(read(layout(rows), size).values).toEqual(rows)
  })

  it('keeps each object as it was written', () => {
    const rows = ['{"b" : 1.0, "a":12345678901234567890,"a":2}', '{\n "x": "\\u00fc"\n}']
    expect(read(rows.join('\n')).texts).toEqual(rows)
    expect(read(`[${rows.join(',')}]`, 7).texts).toEqual(rows)
  })

  it.each([
    ['{"a":1}\n\nnot json\n', 3, 'found "not json", wanted a JSON object'],
    ['{"a":1}\n{"a":2\n{"a":3}\n{"a":4}\n', 2, 'another object begins before this one ends'],
    ['{"a":1}\n{"a":"b\n{"a":3}\n', 2, 'the line ends within a text'],
    ['{"a":1}\n{"a":\n', 2, 'the object that begins there does not end'],
    ['[{"a":1},\n{"a":2},\n', 2, 'the list does not end'],
    ['[1,2]', 1, 'found "1,2]", wanted a JSON object'],
    ['{"a":1}]', 1, 'found "]"'],
    ["{'a':1}", 1, 'it is not JSON'],
    ['{"a":1,}', 1, 'it is not JSON'],
  ])('refuses %j with its place', (text, line, cause) => {
    const place: InputPosition = { number: 0 }
    const reader = new JsonReader(place)
    expect(() => {
      for (const item of reader.read(Buffer.from(text))) expect(item.value).toHaveProperty('a')
      reader.end()
    }).toThrow(cause)
    expect(place.number).toBe(line)
  })
})

it('rejects an object of more than 64 MiB before it parses it', { tags: 'ci' }, () => {
  const reader = new JsonReader({ number: 0 })
  const mebibyte = Buffer.alloc(1024 * 1024, ' ')
  expect([...reader.read(Buffer.from('{"rows":['))]).toEqual([])
  for (let count = 1; count < 64; count++) expect([...reader.read(mebibyte)]).toEqual([])
  expect(() => [...reader.read(mebibyte)]).toThrow(/over 67108864 bytes.*only that array/)
})
