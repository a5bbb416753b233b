import { describe, expect, test } from 'vitest'

import type { Direction, Incompatibility } from '../format.ts'
import { avroFormat } from './index.ts'
import { enumeration, field, parse, record } from './schemas.fixture.ts'

function compare(
  old: unknown,
  next: unknown,
  direction: Direction = 'backward',
): Incompatibility[] {
  return avroFormat.compare(parse(next), parse(old), { direction, isLenient: false })
}

const order = (...fields: object[]): object => record('Order', fields)
const holding = (type: unknown): object => order(field('f', type))
const fixed = (size: number): object => ({ type: 'fixed', name: 'Hash', size })
const decimal = (scale: number): object => ({
  type: 'bytes',
  logicalType: 'decimal',
  precision: 9,
  scale,
})
const logical = (logicalType: string, type = 'long'): object => ({ type, logicalType })
const [MILLIS, MICROS] = [logical('timestamp-millis'), logical('timestamp-micros')]
const many = <T>(length: number, make: (index: number) => T): T[] =>
  Array.from({ length }, (_, index) => make(index))

test.each<[string, unknown, unknown, boolean, boolean]>([
  ['a wider number', 'int', 'double', true, false],
  ['bytes for a string', 'string', 'bytes', true, true],
  ['one more branch', 'string', ['null', 'string'], true, false],
  ['another order of branches', ['int', 'null'], ['null', 'int'], true, true],
  ['another namespace', record('a.R', []), record('b.R', []), true, true],
  ['another scale', decimal(1), decimal(2), false, false],
  ['a scale that is left out', decimal(2), { ...decimal(0), scale: undefined }, false, false],
  ['a scale of 0 that is left out', decimal(0), { ...decimal(0), scale: undefined }, true, true],
  ['another precision', decimal(2), { ...decimal(2), precision: 12 }, true, true],
  [
    'another scale of a fixed',
    { ...decimal(1), ...fixed(8) },
    { ...decimal(2), ...fixed(8) },
    false,
    false,
  ],
  ['a decimal that carries its scale', decimal(2), logical('big-decimal', 'bytes'), false, false],
  ['another unit of a timestamp', MILLIS, MICROS, false, false],
  ['another unit of a time', logical('time-millis', 'int'), logical('time-micros'), false, false],
  ['a timestamp for a date', logical('date', 'int'), MILLIS, false, false],
  ['a local timestamp', MILLIS, logical('local-timestamp-millis'), false, false],
  ['another unit beside a wider branch', ['double', MILLIS], ['double', MICROS], false, false],
  [
    'a date beside a timestamp',
    [MILLIS, logical('date', 'int')],
    [MILLIS, logical('date', 'int')],
    true,
    true,
  ],
  ['a unit for a plain number', 'long', MILLIS, true, true],
  ['a logical type that does not fit', logical('date'), MILLIS, true, true],
  [
    'a map for an array',
    { type: 'array', items: 'int' },
    { type: 'map', values: 'int' },
    false,
    false,
  ],
  [
    'an alias in a union',
    ['null', record('A', [])],
    [record('B', [], { aliases: ['A'] }), 'null'],
    true,
    false,
  ],
])('the verdicts on %s', (_, old, next, backward, forward) => {
  const passes = (direction: Direction): boolean =>
    compare(holding(old), holding(next), direction).length === 0
  expect([passes('backward'), passes('forward')]).toEqual([backward, forward])
})

test('a refusal leads through unions, arrays and maps to the cause', () => {
  const schema = (...fields: object[]): object => {
    const customers = { type: 'map', values: ['null', record('Customer', fields)] }
    return order(field('customers', ['null', { type: 'array', items: customers }]))
  }
  expect(compare(schema(), schema(field('email', 'string')))).toEqual([
    {
      kind: 'READER_FIELD_MISSING_DEFAULT_VALUE',
      path: 'Order.customers[]{}.email',
      problem:
        'The field is new and has no default, so the new schema cannot read old data, which lacks it.',
      advice: 'Give the field a default, such as "default": "".',
    },
  ])
})

test.each<Direction>(['backward', 'forward'])(
  '%s, another scale names the old one',
  (direction) => {
    expect(compare(holding(decimal(2)), holding(decimal(4)), direction)).toEqual([
      {
        kind: 'LOGICAL_TYPE_MISMATCH',
        path: 'Order.f',
        problem: expect.stringContaining('from decimal with scale 2 to decimal with scale 4'),
        advice: expect.stringContaining('Keep decimal with scale 2'),
      },
    ])
  },
)

describe('following the advice passes', () => {
  /** Each piece of JSON that the advice offers, such as `"default": 0`, as keys to set. */
  function offersIn(advice: string): object[] {
    const pieces = advice.matchAll(
      /("\w+": .*?)(?=\. [A-Z]|\.$|, or |, because )|(?:the type|both with) (.*?)(?=\.$|, or |, and )/g,
    )
    return [...pieces].map(
      ([, keys, type]) => JSON.parse(`{${keys ?? `"type": ${type}`}}`) as object,
    )
  }

  /** `next` puts the offered keys where the advice says. */
  function follow(
    direction: Direction,
    old: object,
    next: (keys: object) => object,
    expected: { kind: string; path: string; offers: number },
  ): void {
    const problems = compare(old, next({}), direction)
    const offers = offersIn(problems[0]?.advice ?? '')
    expect(problems.map(({ kind, path }) => ({ kind, path, offers: offers.length }))).toEqual([
      expected,
    ])
    for (const keys of offers) expect(compare(old, next(keys), direction)).toEqual([])
  }

  const MISSING = 'READER_FIELD_MISSING_DEFAULT_VALUE'

  const types = [
    ...'null boolean int long float double bytes string Order'.split(' '),
    ['null', 'int'],
    ['int', 'null'],
    ['Order', 'null'],
    { type: 'array', items: 'Order' },
    { type: 'map', values: 'int' },
    enumeration('E', ['A', 'B'], { default: 'B' }),
    fixed(2),
    record('Point', [field('x', 'int'), field('tags', { type: 'array', items: 'string' })]),
  ]

  test.each(types.map((type) => [type]))('for a new field of the type %j', (type) => {
    const next = (keys: object): object => order(field('f', type, keys))
    follow('backward', order(), next, { kind: MISSING, path: 'Order.f', offers: 1 })
  })

  test('for a new field that holds a record around it', () => {
    const schema = (...fields: object[]): object =>
      order(field('line', ['null', record('Line', fields)]))
    const next = (keys: object): object => schema(field('order', 'Order', keys))
    follow('backward', schema(), next, { kind: MISSING, path: 'Order.line.order', offers: 1 })
  })

  test('for a renamed field', () => {
    const old = order(field('count', 'int'), field('mail', 'string'))
    const next = (keys: object): object =>
      order(field('count', 'int'), field('email', 'string', keys))
    follow('backward', old, next, { kind: MISSING, path: 'Order.email', offers: 2 })
    follow('forward', old, next, { kind: MISSING, path: 'Order.mail', offers: 1 })
  })

  test('for a removed field', () => {
    const next = (keys: object): object => ('name' in keys ? order(keys) : order())
    follow('forward', holding(['null', 'int']), next, { kind: MISSING, path: 'Order.f', offers: 1 })
  })

  test.each<[Direction, unknown, unknown, string, number]>([
    ['backward', 'long', 'int', 'TYPE_MISMATCH', 1],
    ['backward', ['null', 'string'], 'string', 'TYPE_MISMATCH', 1],
    ['backward', ['null', 'string'], ['null', 'int'], 'MISSING_UNION_BRANCH', 2],
    ['backward', { type: 'array', items: 'int' }, 'int', 'TYPE_MISMATCH', 2],
    ['forward', 'int', 'long', 'TYPE_MISMATCH', 1],
    ['forward', ['null', 'int'], ['null', 'int', 'string'], 'MISSING_UNION_BRANCH', 1],
  ])('%s, for %j that has become %j', (direction, old, type, kind, offers) => {
    const next = (keys: object): object => order(field('f', type, keys))
    follow(direction, holding(old), next, { kind, path: 'Order.f', offers })
  })

  test.each([
    { from: 'shop.Client', to: 'shop.Customer', offers: 2 },
    { from: 'Client', to: 'Customer', offers: 2 },
    { from: 'Client', to: 'shop.Customer', offers: 1 },
  ])('for $from in a union, renamed to $to', ({ from, to, offers }) => {
    const named = (name: string, keys = {}): object =>
      holding(['null', record(name, [field('id', 'int')], keys)])
    const expected = { kind: 'NAME_MISMATCH', path: 'Order.f' }
    follow('backward', named(from), (keys) => named(to, keys), { ...expected, offers })
    follow('forward', named(from), (keys) => named(to, keys), { ...expected, offers: 1 })
  })

  test.each<Direction>(['backward', 'forward'])('%s, for another size', (direction) => {
    const expected = { kind: 'FIXED_SIZE_MISMATCH', path: 'Hash', offers: 1 }
    follow(direction, fixed(16), (keys) => ({ ...fixed(32), ...keys }), expected)
  })

  test('for a removed or added symbol', () => {
    const [both, one] = [enumeration('E', ['A', 'B']), enumeration('E', ['A'])]
    const expected = { kind: 'MISSING_ENUM_SYMBOLS', path: 'E', offers: 1 }
    follow('backward', both, (keys) => ({ ...one, ...keys }), expected)
    expect(compare(one, both, 'forward')[0]?.advice).toMatch(/^Leave out "B"\./)
  })
})

test('a field that matches two others by its aliases is refused', () => {
  const [two, one] = [
    order(field('a', 'int'), field('b', 'int')),
    order(field('a', 'int', { aliases: ['b'] })),
  ]
  expect(compare(two, one)).toMatchObject([{ advice: 'Remove "b" from its aliases.' }])
  expect(compare(one, two, 'forward')).toMatchObject([
    { advice: 'Keep "a", and rename or remove "b".' },
  ])
})

test('another record in a union is not taken for a renamed one', () => {
  const pet = (name: string, sound: string): object =>
    holding(['null', record(name, [field(sound, 'int')])])
  expect(compare(pet('Cat', 'purrs'), pet('Dog', 'barks'))).toMatchObject([
    { kind: 'MISSING_UNION_BRANCH' },
  ])
})

describe('large schemas', () => {
  test('a change that 2^60 paths lead to is reported once', () => {
    const doubling = (depth: number, leaf: string): object =>
      depth === 0
        ? record('R0', [field('leaf', leaf)])
        : record(`R${depth}`, [field('a', doubling(depth - 1, leaf)), field('b', `R${depth - 1}`)])
    const paths = compare(doubling(60, 'long'), doubling(60, 'int')).map(({ path }) => path)
    expect(paths).toEqual([`R60${'.a'.repeat(60)}.leaf`])
  })

  test.each([
    ['names', (index: number) => `R${index}`],
    ['namespaces', (index: number) => `n${index}.Event`],
  ])('a union of 3,000 records with different %s is within the limit of work', (_, nameOf) => {
    const events = many(3_000, (index) => record(nameOf(index), [field(`f${index}`, 'int')]))
    expect(compare(events, events.toReversed())).toEqual([])
  })

  test('problems and the names in one are bounded', () => {
    expect(compare(order(), order(...many(500, (i) => field(`f${i}`, 'int'))))).toHaveLength(20)
    const [refusal] = compare(
      enumeration(
        'E',
        many(500, (i) => `S${i}`),
      ),
      enumeration('E', ['S0']),
    )
    expect(refusal?.problem).toContain('"S10" and 489 more')
  })

  test('two rings of records whose pairs form one long chain are refused', () => {
    const ring = (size: number, index = 0): unknown =>
      index === size ? 'n0.R' : record(`n${index}.R`, [field('next', ring(size, index + 1))])
    expect(() => compare(ring(89), ring(97))).toThrow('too complex')
  })
})
