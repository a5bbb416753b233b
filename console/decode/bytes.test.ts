import fc from 'fast-check'
import { expect, it } from 'vitest'
import { fromHex, indentJson, toText } from './bytes.ts'

it('indents JSON as JSON.stringify does', () => {
  fc.assert(
    fc.property(fc.jsonValue({ maxDepth: 5 }), (value) => {
      expect(indentJson(JSON.stringify(value, null, '\t'))).toBe(JSON.stringify(value, null, 2))
    }),
  )
})

it('keeps digits, the order of keys, and duplicate keys', () => {
  const json = '{"2":9007199254740993,"1":1.10,"1":1e999}'
  expect(indentJson(json).replaceAll(/\s/g, '')).toBe(json)
})

it('accepts half a character only at the end of a preview', () => {
  expect([toText(fromHex('61 c3'), true), toText(fromHex('61 c3'))]).toEqual(['a', null])
})
