import { expect, test } from 'vitest'
import { anchored, javaRegExp } from './java.ts'

test.each([
  ['a|b', 'a', 'ab'],
  ['\\Qa.b\\E', 'a.b', 'axb'],
  ['(?i)ORDERS', 'orders', 'order'],
  ['\\p{L}+', 'orders', 'p{L}'],
  ['(?!__)[\\w-.]+', 'a-b.c', '__consumer_offsets'],
])('%s matches %s, but not %s', (pattern, matching, other) => {
  const whole = anchored(javaRegExp(pattern) ?? expect.unreachable())
  expect([whole.test(matching), whole.test(other)]).toEqual([true, false])
})

test.each(['a)(b', '\\Aa', '\\p{Alpha}', '[a-z&&b]', '[[:alpha:]]', 'a*+'])(
  '%s is refused',
  (pattern) => expect(javaRegExp(pattern)).toBeNull(),
)
