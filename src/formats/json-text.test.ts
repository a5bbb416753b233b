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
