import { describe, expect, test } from 'vitest'
import { byDepth, firstSeed } from '../../../../test/harness/depth.ts'
import { Prng } from '../prng.ts'
import { Re2Pattern } from './re2.ts'

describe('a pattern', () => {
  test.each([
    ['orders', 'orders', 'orders-2 my-orders'],
    // As librdkafka and franz-go join several.
    ['(^a.*)|(^b$)', 'a ab b', 'ba'],
    ['(?:.*a.*)|(?:b)', 'xax b', 'bb'],
    ['(?i)ab(?-i)c', 'ABc', 'ABC'],
    ['(?i:[^a])b', 'cb', 'Ab cB'],
    ['(a(?i)b|c)d', 'aBd Cd', 'abD'],
    ['\\Qa.b\\E+\\Q-', 'a.bb-', 'axb-'],
    ['[[:upper:][:digit:]_]+[[:^alpha:]]', 'A1_-', 'a1 AA'],
    ['\\pL\\p{Lu}\\PL\\p{^Greek}\\p{Latin}', 'aB1-z', 'ab1-z'],
    ['\\A(?P<x>\\w+)\\b-(?<y>\\d)\\B\\D\\z', 'a-1b', 'a-1-'],
    ['[]a-]\\x41\\x{42}\\103\\-', '-ABC- aABC-', 'bABC-'],
    ['[0-9a-f]{32}', 'ab'.repeat(16), 'ab'],
    ['a{,2}|b{2,}?', 'a{,2} bbb', 'a b'],
    ['a{01}', 'a{01}', 'a'],
    // A transactional id may hold any character.
    ['[[:alpha:]]+', 'orders', 'größe'],
    ['\\p{L}+', 'orders größe 注文 𐐀', 'a1 😀'],
    ['\\p{Greek}\\p{Yi}\\PL', 'λꀀ😀', 'aꀀ😀'],
    ['.[^a][😀-😎]\\x{1F600}', '😀😀😃😀', '😀😀😀 \n😀😃😀'],
    ['(?i)ORDERS-ä', 'orders-Ä orderſ-ä', 'orders-a'],
    ['(?i)[ςßki]', 'σ Σ ẞ \u212A I', 'SS ı İ'],
    ['(?i)\\P{Lu}', '1', 'a A'],
    ['(?s:.).', '\na', 'a\n'],
    ['(?m)a$\\n^b|(?-m)c$\\n', 'a\nb', 'c\n'],
    ['\\s|a[[:space:]]', '\t a\v', '\v \u00A0 a\u00A0'],
    ['[[:cntrl:]]|a[[:^ascii:]]', '\u007F aé', 'é aa'],
  ])('%s matches whole names as RE2 does', (regex, matching, others) => {
    const pattern = new Re2Pattern(regex)
    expect(`${matching} ${others}`.split(' ').filter((name) => pattern.matches(name))).toEqual(
      matching.split(' '),
    )
  })

  test.each([
    ...'( ) [a [] [b-a] * a** a|+ a{2,1} a{1001} (a)\\1 (?=a) (?<!a) (?x) \\ \\Z \\p{No_such} [[:no:]] [[:Alpha:]] \\x{110000}'.split(
      ' ',
    ),
    '(a{1000}){1000}',
    '((){1000}){1000}',
    `${'('.repeat(101)}${')'.repeat(101)}`,
    'a'.repeat(4_001),
  ])('is refused: %#', (regex) => {
    expect(() => new Re2Pattern(regex)).toThrow(SyntaxError)
  })

  test('agrees with JavaScript where both have the same syntax', () => {
    const prng = new Prng(firstSeed)
    const part = (depth: number): string => {
      if (depth === 0) return prng.pick(['a', 'b', '.', '[^a]', '\\b', '^', '$', ''])
      const [left, right] = [part(depth - 1), part(depth - 1)]
      return prng.pick([
        left + right,
        `${left}|${right}`,
        `(${left})${prng.pick(['*', '+', '?', '{2}', '{0,2}'])}`,
      ])
    }
    for (let round = 0; round < byDepth(60, 300, 900); round++) {
      const regex = part(3)
      const [ours, theirs] = [new Re2Pattern(regex), new RegExp(`^(?:${regex})$`)]
      const names = ['a', 'b', 'aa', 'ab', 'a-b', 'bba', 'abab']
      expect(
        names.filter((name) => ours.matches(name)),
        regex,
      ).toEqual(names.filter((name) => theirs.test(name)))
    }
  })

  test('takes steps in proportion to the name', () => {
    const pattern = new Re2Pattern('(a*)*(a|a)+b')
    expect(pattern.matches('a'.repeat(249))).toBe(false)
    expect(pattern.steps).toBeLessThan(249 * 30)
  })

  test('counts the work on a large class, once for all its copies', () => {
    const pattern = new Re2Pattern(`(?i)([${'\\p{Greek}'.repeat(400)}ab]?){500}`)
    expect(pattern.matches('ab')).toBe(true)
    expect(pattern.steps).toBeLessThan(20_000)
    const single = new Re2Pattern(`[${'\\p{Greek}'.repeat(400)}ab]*`)
    expect(single.matches('ab'.repeat(5))).toBe(true)
    expect(single.steps).toBeGreaterThan(4_000)
  })

  test('gives up after the steps that it is allowed, and can be used again', () => {
    const pattern = new Re2Pattern('(.*){100}')
    expect(pattern.matches('a'.repeat(30_000), 10_000)).toBeNull()
    expect(pattern.steps).toBeLessThan(11_000)
    expect(pattern.matches('a', 10_000)).toBe(true)
  })
})
