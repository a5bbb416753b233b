import { expect, test } from 'vitest'
import { escapeHidden, unicodeEscape } from './hidden-characters.ts'

const shown = (text: string): string => escapeHidden(text, unicodeEscape)

test.each([
  ['an override', 'a\u202Egpj.exe', String.raw`a\u202egpj.exe`],
  ['an override in Hebrew', 'של\u202Dום', String.raw`של\u202dום`],
  ['isolates', '\u2067a\u2069', String.raw`\u2067a\u2069`],
  ['a mark in Latin text', 'a\u200F1 2', String.raw`a\u200f1 2`],
  ['a space without width', 'ad\u200Bmin', String.raw`ad\u200bmin`],
  ['a joiner in Cyrillic', 'я\u200Dя', String.raw`я\u200dя`],
  ['a second joiner', 'می\u200C\u200C', `می\u200C${String.raw`\u200c`}`],
  ['a second selector', '❤\uFE0F\uFE01', `❤\uFE0F${String.raw`\ufe01`}`],
  ['a selector after a digit', '1\uFE0F', String.raw`1\ufe0f`],
  ['fillers', '\uFEFF\u00AD\u3164\u2060', String.raw`\ufeff\u00ad\u3164\u2060`],
  ['separators', '\u2028\u2029\u0085\u001B', String.raw`\u2028\u2029\u0085\u001b`],
  ['a tag without a flag', 'a\u{E0041}', String.raw`a\udb40\udc41`],
])('escapes %s', (_, text, expected) => {
  expect(shown(text)).toBe(expected)
  expect(JSON.parse(shown(JSON.stringify(text)))).toBe(text)
})

test.each([
  ['Arabic', 'مَرْحَبًا \u0600١٢٣'],
  ['Hebrew with marks', '\u200F(שָׁלוֹם)!\u200F'],
  ['Persian', 'می\u200Cخواهم'],
  ['Hindi', 'क्\u200Dष'],
  ['Thai', 'ภาษา\u200Bไทย'],
  ['a Japanese name', '葛\u{E0100}城'],
  ['joined emoji', '👩🏽\u200D💻 🏳\uFE0F\u200D🌈 ❤\uFE0F 1\uFE0F\u20E3'],
  ["Scotland's flag", '🏴\u{E0067}\u{E0062}\u{E0073}\u{E0063}\u{E0074}\u{E007F}'],
])('leaves %s alone', (_, text) => {
  expect(shown(text)).toBe(text)
})
