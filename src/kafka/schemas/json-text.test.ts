import * as fc from 'fast-check'
import { expect, test } from 'vitest'

import { printJson, readJson } from './json-text.ts'

test.each([
  ['keys that look like integers', '{"b":1,"10":2,"2":3}'],
  ['the key __proto__', '{"__proto__":{"constructor":null}}'],
  ['the digits of numbers', '[9223372036854775807,1.50,1E+3,-0,1e999]'],
  ["Jackson's escapes", String.raw`"\u001F\n\\u001f/é\uD800"`],
])('reading and printing keeps %s', (_, text) => {
  expect(printJson(readJson(text))).toBe(text)
})

test('a repeated key keeps its first place and its last value', () => {
  expect(printJson(readJson('{ "a": 1, "b": 2, "a": [3] }'))).toBe('{"a":[3],"b":2}')
})

test('a style sorts keys and spells numbers at every level', () => {
  const json = readJson('{"b":[{"y":1.0,"X":2}],"a":3}')
  const printed = printJson(json, { sortsKeys: true, spellNumber: ({ value }) => `${value}` })
  expect(printed).toBe('{"a":3,"b":[{"X":2,"y":1}]}')
})

test('comments are read only on request', () => {
  const text = '/* a */ [true, // b\n false]'
  expect(readJson(text, { allowsComments: true })).toEqual([true, false])
  expect(() => readJson(text)).toThrow('line 1, column 1')
})

test.each([
  ['', 'has the end, expected is a value'],
  ['{\n "a": 1,\n}', 'line 3, column 1 has }, expected is a key in double quotes'],
  ['{} {}', 'expected is the end of the text'],
  ['"a\tb"', 'control character'],
  ['\uFEFF{}', 'byte order mark'],
])('%j is refused', (text, message) => {
  expect(() => readJson(text)).toThrow(message)
})

test('deep nesting is refused before the stack ends', () => {
  expect(() => readJson('['.repeat(1_000_000))).toThrow('allowed are 400 levels')
})

/** The JSON as it is printed, or the message of the refusal. */
function outcomeOf(read: () => Parameters<typeof printJson>[0]): string {
  try {
    return printJson(read())
  } catch (error) {
    return `refused: ${(error as Error).message}`
  }
}

test(
  'a record is read and refused as the library does it, and only where JSON.parse agrees',
  { tags: 'ci' },
  async () => {
    const literals = String.raw`0 -0 1.50 1E+3 9223372036854775807 true false null "" "é😀" "\"\\" "\ud83d\/\n"`
    const { json } = fc.letrec<{ json: string }>((tie) => ({
      json: fc.oneof(
        { maxDepth: 3 },
        fc.constantFrom(...literals.split(' ')),
        fc.array(tie('json'), { maxLength: 3 }).map((items) => `[${items.join(' ,\n')}]`),
        fc
          .array(tie('json'), { maxLength: 3 })
          .map((items) => `{${items.map((it, at) => `"${'k'.repeat(2 * at)}":\t${it}`).join()}}`),
      ),
    }))
    const slips = ['', ...'"\\,:[]{}01-+.eux/ \t\r\n\v\0\u00a0\u2028'.split(''), '/**/']
    const slip = fc.tuple(fc.nat(), fc.nat(1), fc.constantFrom(...slips))
    await fc.assert(
      fc.property(json, fc.array(slip, { minLength: 30, maxLength: 30 }), (valid, changes) => {
        const changed = changes.map(([at, cut, added]) => {
          const position = at % (valid.length + 1)
          return valid.slice(0, position) + added + valid.slice(position + cut)
        })
        for (const text of [valid, ...changed]) {
          const outcome = outcomeOf(() => readJson(text, { isRecord: true }))
          expect(outcome, text).toBe(outcomeOf(() => readJson(text)))
          const parsed = outcomeOf(() => (JSON.parse(text), null))
          expect(outcome.startsWith('refused'), text).toBe(parsed.startsWith('refused'))
        }
      }),
      { numRuns: 200 },
    )
  },
)

test('a record may be nested deeply, and repeat a key with the same value only', () => {
  const deep = `${'['.repeat(1000)}1${']'.repeat(1000)}`
  expect(printJson(readJson(deep, { isRecord: true }))).toBe(deep)
  expect(printJson(readJson('{"a":1,"a":1}', { isRecord: true }))).toBe('{"a":1}')
  expect(() => readJson('[{"a":1,"\\u0061":2}]', { isRecord: true })).toThrow('two values')
})
