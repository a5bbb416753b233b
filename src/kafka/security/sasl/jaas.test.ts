import { getProperties } from 'properties-file'
import { expect, test } from 'vitest'
import { formatJaas, parseJaas, parseJaasFile } from './jaas.ts'

test.each([
  ['M REQUIRED;', {}],
  [`M optional a="x;'y" b = 'x"y' c=a.b-c_$1 ;`, { a: "x;'y", b: 'x"y', c: 'a.b-c_$1' }],
  ['M required a=x a=y "user_a@b"="";', { a: 'y', 'user_a@b': '' }],
  [String.raw`M required a="\"\\\n\101\477\q";`, { a: '"\\\nA\'7q' }],
  ['M required // a=x\n /* b=y; */ c="//z"; // end', { c: '//z' }],
  ['M required a="open\n b=größe;', { a: 'open', b: 'größe' }],
  [
    getProperties('k=M \\\r\n required \\\r\n a="x" \\\r\n b="y" \\\r\n ;')['k'] ?? '',
    { a: 'x', b: 'y' },
  ],
])('reads %j', (text, options) => {
  expect(parseJaas(text)).toEqual({ module: 'M', options: new Map(Object.entries(options)) })
})

test.each([
  ['', 'login module'],
  ['M canary;', 'one of required'],
  ['M required a="canary"', 'semicolon'],
  ['M required a="canary;', 'quotes are closed'],
  ['M required a=canary/x;', 'slash'],
  ['M required a=1canary;', 'needs quotes'],
  ['M required a=p@canary;', 'character 15'],
  ['M required; canary required;', 'one login module'],
])('refuses %j without quoting it', (text, reason) => {
  expect(parseJaas(text)).toContain(reason)
  expect(parseJaas(text)).not.toContain('canary')
})

test('an entry that is written as text reads back', () => {
  const entry = { module: 'a.M', options: new Map([['user_a b', '"\\1\r\n;é\'']]) }
  expect(parseJaas(formatJaas(entry))).toEqual(entry)
})

test.each([
  ['# canary\nA { M required; };', 'line 1. Comments begin with //'],
  ['A {\n M required a="canary"\n};', 'entry at line 2, the semicolon'],
  ['A {\n M required\n a=1canary; };', 'at line 3. A value needs quotes'],
  ['A { M required a="canary"; }', 'semicolon after }'],
  ['A { M required a="canary";', 'does not end in };'],
  ['canary {};\ncanary {};', 'line 2 has the name of an earlier one'],
])('refuses the file %j without quoting it', (text, reason) => {
  expect(parseJaasFile(text)).toContain(reason)
  expect(parseJaasFile(text)).not.toContain('canary')
})
