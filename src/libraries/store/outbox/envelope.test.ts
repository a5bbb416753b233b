import { expect, test } from 'vitest'
import { envelopeText, recordIn } from './envelope.ts'

const TEXTS = ['', 'a', '"', '\\', '\\"', '","value":', '\n', 'é€😀', 'null']
const KEYS = [undefined, ...TEXTS, Buffer.from([0xff, 0x22])]
const VALUES = [null, 0, ...TEXTS, { key: 'a', value: null }, [{ value: '}' }]]
const HEADERS = [[], [{ key: 'value', value: Buffer.from('","value":') }]]

test('a record has the key, the value and the headers that were put into its envelope', () => {
  for (const key of KEYS)
    for (const headers of HEADERS) {
      const expected = { key: key === undefined ? null : Buffer.from(key), headers }
      for (const value of VALUES) {
        const text = JSON.stringify(value)
        expect(recordIn(envelopeText(text, key, headers))).toEqual({
          ...expected,
          value: value === null ? null : Buffer.from(text),
        })
      }
      const bytes = Buffer.from('null')
      expect(recordIn(envelopeText(bytes, key, headers))).toEqual({ ...expected, value: bytes })
    }
})
