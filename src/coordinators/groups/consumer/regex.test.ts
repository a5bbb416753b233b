import { describe, expect, test } from 'vitest'
import { byDepth, firstSeed } from '../../../../test/harness/depth.ts'
import { Prng, ZERO_UUID } from '../../../base/index.ts'
import { metadataRecord } from '../../../metadata/index.ts'
import { Cluster, Harness } from './harness.fixture.ts'
import { TopicPattern } from './re2.ts'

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
  ])('%s matches whole names as RE2 does', (regex, matching, others) => {
    const pattern = new TopicPattern(regex)
    expect(`${matching} ${others}`.split(' ').filter((name) => pattern.matches(name))).toEqual(
      matching.split(' '),
    )
  })

  test.each([
    ...'( ) [a [] [b-a] * a** a|+ a{2,1} a{1001} (a)\\1 (?=a) (?<!a) (?x) \\ \\Z \\p{No_such} [[:no:]]'.split(
      ' ',
    ),
    '(a{1000}){1000}',
    '((){1000}){1000}',
    `${'('.repeat(101)}${')'.repeat(101)}`,
    'a'.repeat(4_001),
  ])('is refused: %#', (regex) => {
    expect(() => new TopicPattern(regex)).toThrow(SyntaxError)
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
      const [ours, theirs] = [new TopicPattern(regex), new RegExp(`^(?:${regex})$`)]
      const names = ['a', 'b', 'aa', 'ab', 'a-b', 'bba', 'abab']
      expect(
        names.filter((name) => ours.matches(name)),
        regex,
      ).toEqual(names.filter((name) => theirs.test(name)))
    }
  })

  test('takes steps in proportion to the name', () => {
    const pattern = new TopicPattern('(a*)*(a|a)+b')
    expect(pattern.matches('a'.repeat(249))).toBe(false)
    expect(pattern.steps).toBeLessThan(249 * 30)
  })
})

describe('a subscription by regular expression', () => {
  const by = (regex: string) => ({ subscribedTopicNames: null, subscribedTopicRegex: regex })

  test('adds to the names, and follows new topics at the next heartbeat', () => {
    const core = new Harness(new Cluster({}, { t: 1, oa: 1, xoa: 1 }))
    expect(core.enter('a', { subscribedTopicRegex: 'o.*' })).toBe('2 [oa0 t0]')
    core.advance(1_000)
    core.written()
    core.cluster.grow('unrelated', 1)
    expect([core.beat('a', 2), core.written()]).toEqual(['2', ''])
    core.cluster.grow('ob', 1)
    expect(core.beat('a', 2)).toBe('3 [oa0 ob0 t0]')
    const moved = core.moved()
    expect([moved.beat('a', 3), moved.written()]).toEqual(['3', ''])
    core.checkReplay()
  })

  test('is stored while a member has it', () => {
    const core = new Harness()
    core.enter('a', by('t'))
    core.enter('b', by('t'))
    core.beat('a', 2, null, by(''))
    expect(core.written()).not.toContain('-16')
    core.beat('b', -1)
    expect(core.written()).toBe('-8:b -7:b -5:b -16:t 3')
  })

  test('passes over topics that the member may not describe, until the ACLs change', () => {
    const core = new Harness(new Cluster({}, { open: 1, secret: 1 }))
    const hidden = new Set(['secret'])
    core.context = { ...core.context, useGate: (name) => (hidden.has(name) ? 29 : 0) }
    expect(core.enter('a', by('.*'))).toBe('2 [open0]')
    hidden.clear()
    const right = {
      resourceType: 2,
      resourceName: 'secret',
      patternType: 3,
      operation: 8,
      permissionType: 3,
    }
    core.cluster.apply(
      metadataRecord('accessControlEntry', {
        id: ZERO_UUID,
        principal: 'User:a',
        host: '*',
        ...right,
      }),
    )
    core.advance(1_000)
    expect(core.beat('a', 2)).toBe('3 [open0 secret0]')
  })

  test('over many topics is searched in slices, and refused if it matches too many', () => {
    const names = Array.from({ length: 2_100 }, (_, index) => `${index}`.padEnd(240, 'x'))
    const core = new Harness(new Cluster({}, Object.fromEntries(names.map((name) => [name, 1]))))
    expect(core.enter('a', by('.*1999.*'))).toBe('1 []')
    expect(core.send('a', 1).heartbeatIntervalMs).toBe(100)
    core.advance(0)
    expect(core.beat('a', 1)).toBe(`2 [${names[1999]}0]`)
    core.enter('b', by('.*'))
    core.advance(0)
    expect(core.beat('b', 2)).toBe('error 128')
  })
})
