import fc from 'fast-check'
import { expect, it } from 'vitest'
import { byDepth } from '../../test/harness/depth.ts'
import { compileAutomaton } from './automaton.ts'

const PIECES = String.raw`a b - . ^ $ | ( ( (?: (?<n> ) ) ) * + ? *? {2} {1,} {0,2} {,2} { ] [ab] [^a] [)|\]] [] \b \w \d \x61 \u0062 \x \. \( / 1`

it('matches what JavaScript matches', () => {
  const patterns = fc
    .array(fc.constantFrom(...PIECES.split(' ')), { maxLength: 8 })
    .map((pieces) => pieces.join(''))
    .filter(isValid)
  const texts = fc.string({ unit: fc.constantFrom(...'aaabb-1.({]/\n'.split('')), maxLength: 5 })
  fc.assert(
    fc.property(patterns, fc.array(texts, { minLength: 10 }), (inner, all) => {
      for (const pattern of [inner, `^(?:${inner})$`]) {
        const [ours, theirs] = [compileAutomaton(pattern), new RegExp(pattern)]
        expect(all.filter((text) => ours.test(text))).toEqual(all.filter((t) => theirs.test(t)))
      }
    }),
    { numRuns: byDepth(100, 1000, 3000) },
  )
})

it.each([
  ['^(a|bc){2,3}$', ['aa', 'abc', 'bcbca'], ['a', 'aaaa', 'ab']],
  ['^(?:a*|b)+c{2,}$', ['cc', 'abbaccc'], ['abc', 'cca']],
  [
    '^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$',
    ['123e4567-e89b-12d3-a456-426614174000'],
    ['1-2'],
  ],
  // A backtracking engine would never finish with these texts.
  ['^(a*)*b$', [`${'a'.repeat(200)}b`], ['a'.repeat(200)]],
  [`^${'.*'.repeat(30)}b$`, ['ab'], ['a'.repeat(200)]],
])('matches %s', (pattern, matching, others) => {
  const matcher = compileAutomaton(pattern)
  expect([...matching, ...others].filter((text) => matcher.test(text))).toEqual(matching)
})

it.each([
  'a)(b',
  '(a)\\1',
  '(?<n>a)\\k<n>',
  '(?=a)',
  '(?<!a)b>',
  'a{17}',
  '(.?){16}'.repeat(100),
  '(){99999999999}',
  `${'('.repeat(40)}a${'){16}'.repeat(40)}`,
  `${'('.repeat(40)}${')+'.repeat(40)}`,
])('refuses %s', (pattern) => {
  expect(() => compileAutomaton(pattern)).toThrow(SyntaxError)
})

function isValid(pattern: string): boolean {
  try {
    return new RegExp(pattern) instanceof RegExp
  } catch {
    return false
  }
}
