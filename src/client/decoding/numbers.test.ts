import { expect, it } from 'vitest'
import { fromHex, toHex } from './bytes.ts'
import { encodeNumber, guessNumber, showNumber } from './numbers.ts'

const UUID = '00112233-4455-6677-8899-aabbccddeeff'

it.each([
  ['short', '-2', 'fffe'],
  ['int', '2147483647', '7fffffff'],
  ['long', '-9223372036854775808', '8000000000000000'],
  ['long', '9007199254740993', '0020000000000001'],
  ['float', '0.1', '3dcccccd'],
  ['double', '-1.5', 'bff8000000000000'],
  ['double', 'Infinity', '7ff0000000000000'],
  ['uuid', UUID, Buffer.from(UUID).toString('hex')],
] as const)('shows and writes the %s %s', (format, text, hex) => {
  expect(showNumber(format, fromHex(`ee${hex}`).subarray(1)).text).toBe(text)
  expect(toHex(encodeNumber(format, text), '')).toBe(hex)
})

it('shows a UUID of 16 bytes too, and refuses another size', () => {
  expect(showNumber('uuid', fromHex(UUID.replaceAll('-', ''))).text).toBe(UUID)
  expect(() => showNumber('long', fromHex('00000001'))).toThrow('takes 8 bytes, found 4')
})

it.each([
  ['int', '2147483648'],
  ['int', '1.5'],
  ['long', ''],
  ['float', '1e39'],
  ['double', '0x10'],
  ['uuid', 'abc'],
] as const)('refuses to store something else for the %s %j', (format, text) => {
  expect(() => encodeNumber(format, text)).toThrow('cannot hold')
})

it('guesses integers, and never takes text for one', () => {
  const guesses = ['0000002a', 'ffffffffffffffff', '61626364', '00002a', 'ffd8ffe0']
  expect(guesses.map((hex) => guessNumber(fromHex(hex))?.text ?? null)).toEqual([
    '42',
    '-1',
    null,
    null,
    null,
  ])
})
