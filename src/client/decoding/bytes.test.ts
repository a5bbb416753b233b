import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { fromHex, indentJson, toText, unescapeJson } from './bytes.ts'

it('indents JSON as JSON.stringify does', async () => {
  await fc.assert(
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

it('shows escaped characters of JSON as themselves, and keeps its meaning', async () => {
  const escaped = (text: string): string =>
    text.replaceAll(/[^]/g, (it) => `\\u${it.charCodeAt(0).toString(16).padStart(4, '0')}`)
  const unit = fc.constantFrom('\\', '"', '/', 'u', '0', 'ü', '\n', '😀', '\ud83d')
  await fc.assert(
    fc.property(fc.string({ unit }), (text) => {
      for (const json of [`"${escaped(text)}"`, JSON.stringify(text)])
        expect(JSON.parse(unescapeJson(json))).toBe(text)
    }),
  )
  expect(unescapeJson(`"${escaped('ü😀')}\\/"`)).toBe('"ü😀/"')
})
