import { expect, test } from 'vitest'
import { parseProperties } from './config-providers.ts'

test('escapes and continued lines are read as Java reads them', () => {
  const properties = parseProperties('a=caf\\u00e9\nb=one \\\n  two\nc=C:\\\\users')
  expect(Object.fromEntries(properties)).toEqual({ a: 'café', b: 'one two', c: 'C:\\users' })
})

test('a bad escape is refused without a part of the value', () => {
  expect(() => parseProperties('ssl.key.password=my\\uniquely')).toThrow(
    /^found \\u without four hex digits; write a backslash in a value twice$/,
  )
})
