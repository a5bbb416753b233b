import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { buildBatch, readRecords } from '#kafka/records'
import { guessNumber } from '../decoding/index.ts'
import { Matcher } from './matcher.ts'
import type { Decode } from './matcher.ts'
import { scannerOf } from './scan.ts'

/** In each group, some can be found by another. */
const GROUPS = [
  ['k', 'K', '\u212a', '\\u006b', '\\u004B'],
  ['s', 'S', '\u017f'],
  ['ü', 'Ü', '\\u00fc'],
  ['/', '\\/', '\\'],
  ['":', '": '],
  ['😀', '\\ud83d', '\\ud83d\\ude00'],
  ['\ufffd', '\0\0\0*', '42', '2a'],
]
const decode: Decode = (record, part) => guessNumber(record[part] ?? Buffer.of())

it.each(GROUPS)('a scan changes no verdict on %j and its like', async (...group) => {
  const text = fc.array(fc.constantFrom(...group, 'x'), { minLength: 1, maxLength: 2 })
  const piece = fc.oneof(
    { weight: 12, arbitrary: text.map((it) => Buffer.from(it.join(''))) },
    { weight: 2, arbitrary: fc.constantFrom(Buffer.of(0xff), Buffer.of(0xc3)) },
    {
      weight: 1,
      arbitrary: fc.integer({ min: 32_700, max: 32_800 }).map((it) => Buffer.alloc(it, '.')),
    },
  )
  const part = fc.option(fc.array(piece, { maxLength: 2 }).map((it) => Buffer.concat(it)))
  const headers = fc.array(fc.record({ key: fc.constant('h'), value: part }), { maxLength: 1 })
  const batch = fc
    .array(fc.record({ key: part, value: part, headers }), { minLength: 1 })
    .map((drafts) => readRecords(buildBatch(drafts)))
  await fc.assert(
    fc.property(text, fc.boolean(), batch, batch, (wanted, ignoresCase, records, others) => {
      const filter = { text: wanted.join(''), ignoresCase }
      const judged = [...records, ...others, ...records.toReversed()]
      const verdictsOf = (matcher: Matcher) => judged.map((it) => matcher.judge(it, decode))
      const scanning = new Matcher(filter)
      scanning.scan(records)
      expect(verdictsOf(scanning)).toEqual(verdictsOf(new Matcher(filter)))
    }),
    { numRuns: 100 },
  )
})

it.each([false, true])(
  'a scan rules out the values without the text (any case: %s)',
  (ignoresCase) => {
    const values = Array.from({ length: 5000 }, (_, it) =>
      it % 1000 === 7 ? 'a Grüße' : 'some other',
    )
    const records = readRecords(
      buildBatch(values.map((it) => ({ key: null, value: Buffer.from(it) }))),
    )
    const mayHaveText = scannerOf('Grüße', ignoresCase)(records)
    const left = records.filter(({ value }) => value && mayHaveText(value))
    expect(left.map((it) => it.offset)).toEqual([7, 1007, 2007, 3007, 4007])
  },
)
