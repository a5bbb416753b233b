import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { recordOfRow } from './json-row.ts'

it('a key that is a number keeps its digits, wherever else its name stands in the row', async () => {
  const name = fc.constantFrom('"id"', '"id"', '"\\u0069d"')
  const number = fc.constantFrom('7', '-0', '1.0', '1E+3', '12345678901234567890')
  const other = fc.constantFrom(
    '"a":1',
    '"b":{"id":2}',
    '"c":["id",3]',
    '"d\\"id":4',
    '"e":"\\n"',
    '"grid":5',
  )
  const others = fc.array(other, { maxLength: 2 })
  const earlier = fc.array(
    name.map((it) => `${it}:6`),
    { maxLength: 1 },
  )
  await fc.assert(
    fc.property(earlier, others, name, number, others, (replaced, before, key, digits, after) => {
      const text = `{${[...replaced, ...before, `${key} : ${digits}`, ...after].join()}}`
      const row = { text, bytes: Buffer.from(text), value: JSON.parse(text) as unknown }
      expect(String(recordOfRow(row, 'id').key)).toBe(digits)
    }),
    { numRuns: 200 },
  )
})
