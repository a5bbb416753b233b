import { getProperties } from 'properties-file'
import { expect, test } from 'vitest'
import { parseJaas } from './jaas.ts'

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
