/** @module-tag ci */
import { Ajv } from 'ajv'
import { describe, expect, test } from 'vitest'

import { Prng } from '#foundation/base'
import { byDepth, firstSeed } from '../../../../../test/harness/depth.ts'
import { closed, compare, NUMBER, open, refusals, STRING, times } from '../schemas.fixture.ts'

const ref = (index: number): object => ({ $ref: `#/parts/${index}` })
const linked = (parts: object[]): object => ({ ...ref(0), parts })

describe('recursion', () => {
  test('a pair that was trusted within a circle is judged again', () => {
    // Part 2 seems fine while part 1 is being judged, and the union does not need part 1.
    const schema = (leaf: object, more: object[]): object =>
      linked([
        open({ first: { anyOf: [ref(1), ...more] }, second: ref(2) }),
        open({ down: ref(2), leaf }),
        open({ up: ref(1) }),
      ])
    expect(refusals(schema(STRING, []), schema(NUMBER, [{}]))).toEqual([
      'TYPE_CHANGED second.up.leaf',
    ])
  })

  test('a change is found behind thousands of $refs, each of which is used twice', () => {
    const schema = (leaf: object): object =>
      linked([...times(2000, (index) => open({ a: ref(index + 1), b: ref(index + 1) })), leaf])
    expect(compare(schema(STRING), schema(STRING))).toEqual([])
    const [only, ...others] = compare(schema(STRING), schema(NUMBER))
    expect([only?.kind, others]).toEqual(['TYPE_CHANGED', []])
    expect(only?.path).toMatch(/^[a.]{100}…[a.]{100}$/)
  })
})

// Work that is quadratic in these sizes would exceed the Effort.
describe('wide schemas', () => {
  const event = (index: number, more = {}): object => ({
    ...closed({ kind: { const: index } }),
    ...more,
  })

  test('a union may be reordered, or have each branch edited', () => {
    const events = times(1000, event)
    expect(compare({ oneOf: events }, { oneOf: [event(-1), ...events.toReversed()] })).toEqual([])
    const titled = times(1001, (index) => event(index - 1, { title: 'a' }))
    expect(compare({ oneOf: events }, { oneOf: titled })).toEqual([])
    const broken = events.with(7, event(7, { required: ['kind'] }))
    expect(refusals({ oneOf: events }, { oneOf: broken })).toEqual([
      'COMBINED_TYPE_SUBSCHEMAS_CHANGED kind',
    ])
  })

  test('a union that is both ends with an error', { tags: 'ci' }, () => {
    const branches = (title: string): object[] => times(2000, (index) => ({ const: index, title }))
    expect(() => compare({ oneOf: branches('a') }, { oneOf: branches('b').toReversed() })).toThrow(
      'too complex',
    )
  })

  test('the report is bounded', () => {
    const schema = (leaf: object): object =>
      open(Object.fromEntries(times(100, (index) => [`${index}`.repeat(1000), leaf])))
    const report = compare(schema(STRING), schema({ const: 'a'.repeat(1000) }))
    expect(report).toHaveLength(20)
    expect(JSON.stringify(report).length).toBeLessThan(20_000)
  })
})

type Choose = <T>(options: readonly T[]) => T

/** Leaves out what Confluent's rules are known to let through, such as defaults and `oneOf`. */
function generateSchema(choose: Choose, depth: number): object {
  // Every choice is always made, so that two versions stay in step after one of them differs.
  const inner = (): object =>
    depth === 0 ? choose([STRING, NUMBER]) : generateSchema(choose, depth - 1)
  const [first, second] = [inner(), inner()]
  const limit = choose([undefined, 1, 2])
  const rest = choose([true, false, NUMBER])
  const properties = choose<object>([{ a: first }, { b: second }, { a: first, b: second }])
  const required = Object.keys(properties).slice(choose([0, 1, 2]))
  const scalarTypes = choose(['integer', 'number', ['null', 'number']])
  const values = choose([['a'], ['a', 'bb'], ['bb', 1]])
  return choose([
    { ...STRING, maxLength: limit },
    { type: scalarTypes, minimum: limit },
    { ...NUMBER, multipleOf: limit },
    { ...STRING, enum: values },
    open(properties, { required, additionalProperties: rest }),
    open({ ...properties, c: { $ref: '#' } }, { additionalProperties: rest }),
    { type: 'array', items: first, maxItems: limit },
    { type: 'array', items: [first, second].slice(0, limit), additionalItems: rest },
    { anyOf: [first, second].slice(0, limit) },
    { not: first },
  ])
}

const SCALARS = [null, 0, 1, 1.5, 2, 'a', 'bb', 'ccc']
const FLAT = [...SCALARS, [], {}]
const VALUES = [
  ...FLAT,
  ...FLAT.flatMap((a) => [[a], { a }, { b: a }, { c: { a } }, { d: a }, [[a]], { a: { a } }]),
  ...FLAT.flatMap((a) => SCALARS.flatMap((b) => [[a, b], [a, b, b], { a, b }])),
]

test('if the strict policy lets a change pass, a validator accepts the old data', () => {
  const prng = new Prng(firstSeed)
  const verdicts = { passed: 0, refused: 0 }
  const rounds = byDepth(80, 400, 5000)
  for (let round = 0; round < rounds; round++) {
    const seed = prng.uint32()
    const version = (): object => {
      const shared = new Prng(seed)
      return generateSchema((options) => {
        const usual = shared.pick(options)
        return prng.chance(0.1) ? prng.pick(options) : usual
      }, 1)
    }
    const [old, next] = [version(), version()]
    const pair = JSON.stringify({ old, next })
    expect(compare(next, next), pair).toEqual([])
    const refused = refusals(old, next)
    expect(refusals(next, old, 'forward'), pair).toEqual(refused)
    verdicts[refused.length === 0 ? 'passed' : 'refused'] += 1
    if (refused.length > 0) continue
    expect(compare(old, next, 'backward', true), pair).toEqual([])
    const ajv = new Ajv({ strict: false, meta: false, validateSchema: false })
    const [wrote, reads] = [ajv.compile(old), ajv.compile(next)]
    expect(
      VALUES.filter((value) => wrote(value) && !reads(value)),
      pair,
    ).toEqual([])
  }
  expect(Math.min(verdicts.passed, verdicts.refused)).toBeGreaterThan(rounds / 10)
})
