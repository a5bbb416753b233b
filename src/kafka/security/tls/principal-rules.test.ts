/** test/apache/tls compares random names and more rules with Java's classes. */
import { expect, test } from 'vitest'
import { Asn1 } from './asn1.ts'
import { encodeName } from './names.fixture.ts'
import type { Attribute } from './names.fixture.ts'
import { readPrincipalRules } from './principal-rules.ts'
import { formatName } from './subject.ts'

const format = (...parts: Attribute[][]): string => formatName(new Asn1(encodeName(parts)))

test('the principal is the whole subject, as Java spells it', () => {
  expect(format([['O', 'y']], [['CN', 'x']])).toBe('CN=x,O=y')
  expect(format([['CN', 'x,O=y']])).toBe('CN=x\\,O\\=y')
  expect(
    format([
      ['CN', 'a'],
      ['UID', 'b'],
    ]),
  ).toBe('CN=a+UID=b')
  expect(format([['L', ' Köln #1 ']])).toBe('L=\\ Köln \\#1\\ ')
  expect(format([['CN', 'admin\0x']])).toBe('CN=admin\\00x')
  expect(format([['EMAIL', 'a@b', 0x16]])).toBe('1.2.840.113549.1.9.1=#1603614062')
})

test('a value that is not UTF-8 is printed in hex, so that different subjects stay different', () => {
  expect(format([['CN', Buffer.of(0xe4), 0x14]])).toBe('CN=#1401e4')
})

test('\\s in a rule means white space, not the letter', () => {
  const rules = readPrincipalRules(String.raw`RULE:.*CN[\s]?=[\s]?([a-zA-Z0-9.]*)?.*/$1/`)
  expect(rules('CN=sr,O=y')).toBe('sr')
})

test.each([
  ['RULE:CN=(\\w+)/$1/', null],
  ['RULE:CN=(\\w+)/$1/, DEFAULT', 'CN=App,O=y'],
  ['RULE:CN=(.*),O=(.*)/$1@$2/L,DEFAULT', 'app@y'],
  ['RULE:(.*)/x$1/', 'xCN=App,O=yx'],
  ['RULE:(?i)cn\\=(.*),.*/$1\\/$4/U', 'APP/$4'],
])('the rules %s give %s', (rules, user) => {
  expect(readPrincipalRules(rules)('CN=App,O=y')).toBe(user)
})

test.each(['default', 'RULE:(/a/', 'RULE:a/$/', 'RULE:\\Aa/b/', 'RULE:[a-z&&b]/c/'])(
  'the rule %s is refused',
  (rules) => expect(() => readPrincipalRules(rules)).toThrow('ssl.principal.mapping.rules'),
)
