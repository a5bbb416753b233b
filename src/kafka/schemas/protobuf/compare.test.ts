import { describe, expect, test } from 'vitest'
import { byDepth } from '../../../../test/harness/depth.ts'
import type { Direction, Incompatibility } from '../format.ts'
import { protobufFormat as format } from './index.ts'
import type { File } from './tree.ts'

const P3 = 'syntax = "proto3";'
const DIRECTIONS = ['backward', 'forward'] as const
const OTHERS = 'message A { optional int32 a = 1; } message B {} enum E { X = 0; }'

function compare(next: File, old: File, direction: Direction = 'backward'): Incompatibility[] {
  return format.compare(next, old, { direction, isLenient: false })
}

const parse = (text: string): File => format.parse(text, [], false)
const order = (body: string, syntax = ''): File =>
  parse(`${syntax} package shop; message Order { ${body} } ${OTHERS}`)

test.each([
  ['optional int32 a = 1;', 'optional int32 b = 2;'],
  ['optional int32 a = 1;', 'optional uint64 renamed = 1;'],
  ['optional bool a = 1;', 'optional E a = 1;'],
  [
    'optional sint32 a = 1; optional fixed64 b = 2;',
    'optional sint64 a = 1; optional sfixed64 b = 2;',
  ],
  ['optional string a = 1;', 'repeated bytes a = 1;'],
  ['optional A a = 1;', 'repeated .shop.A a = 1;'],
  ['map<int32, string> a = 1;', 'map<int64, bytes> renamed = 1;'],
  ['map<int32, A> a = 1; optional group G = 2 {}', ''],
  ['enum F { Y = 0; Z = 1; }', 'enum G { Y = 5; }'],
  ['message M {} message N {}', 'message N {} message M {}'],
  ['optional int32 a = 1;', 'oneof o { int32 a = 1; }'],
  ['oneof o { int32 a = 1; int32 b = 2; }', 'oneof renamed { int32 a = 1; int32 b = 2; }'],
  ['oneof o { int32 a = 1; int32 b = 2; }', ''],
])('%j may become %j, and the reverse', (old, next) => {
  for (const direction of DIRECTIONS)
    expect(compare(order(next), order(old), direction)).toEqual([])
})

interface Case {
  readonly old: string
  readonly next: string
  readonly backward?: string
  readonly forward?: string
  readonly path: string
  readonly advice: string
  /** The new schema after its author has followed the advice. */
  readonly fixed: string
}

/** For a field that changes its type. The advice is followed to the letter. */
function retyped(old: string, next: string, kind: string, added: string): Case {
  const advice = `Keep \`${old}\`, and add \`${added}\`, since the number 2 is free.`
  return { old, next, backward: kind, forward: kind, path: 'Order.a', advice, fixed: old + added }
}

test.each<Case>([
  retyped(
    'optional int32 a = 1;',
    'optional string a = 1;',
    'FIELD_SCALAR_KIND_CHANGED',
    'optional string a_v2 = 2;',
  ),
  retyped(
    'required float a = 1;',
    'required double a = 1;',
    'FIELD_SCALAR_KIND_CHANGED',
    'optional double a_v2 = 2;',
  ),
  retyped('optional E b = 1;', 'optional A a = 1;', 'FIELD_KIND_CHANGED', 'optional A a = 2;'),
  retyped(
    'optional A a = 1;',
    'optional B a = 1;',
    'FIELD_NAMED_TYPE_CHANGED',
    'optional B a_v2 = 2;',
  ),
  retyped(
    'map<string, A> a = 1;',
    'repeated A a = 1;',
    'FIELD_KIND_CHANGED',
    'repeated A a_v2 = 2;',
  ),
  retyped(
    'map<string, A> a = 1;',
    'map<int32, A> a = 1;',
    'FIELD_SCALAR_KIND_CHANGED',
    'map<int32, A> a_v2 = 2;',
  ),
  retyped(
    'optional int32 a = 1;',
    'repeated int32 a = 1;',
    'FIELD_NUMERIC_LABEL_CHANGED',
    'repeated int32 a_v2 = 2;',
  ),
  {
    old: 'optional int32 a = 1;',
    next: 'required int32 a = 1;',
    backward: 'FIELD_NUMERIC_LABEL_CHANGED',
    forward: 'FIELD_NUMERIC_LABEL_CHANGED',
    path: 'Order.a',
    advice: 'Keep `optional int32 a = 1;`.',
    fixed: 'optional int32 a = 1;',
  },
  {
    old: 'oneof o { int32 a = 1; }',
    next: 'oneof o { string a = 1; }',
    backward: 'FIELD_SCALAR_KIND_CHANGED',
    forward: 'FIELD_SCALAR_KIND_CHANGED',
    path: 'Order.a',
    advice: 'Keep `int32 a = 1;`, and add `optional string a_v2 = 2;` outside the oneof o',
    fixed: 'oneof o { int32 a = 1; } optional string a_v2 = 2;',
  },
  {
    old: '',
    next: 'required A a = 1;',
    backward: 'REQUIRED_FIELD_ADDED',
    forward: 'REQUIRED_FIELD_REMOVED',
    path: 'Order.a',
    advice: 'Declare it as `optional A a = 1;`.',
    fixed: 'optional A a = 1;',
  },
  {
    old: 'required A a = 1;',
    next: '',
    backward: 'REQUIRED_FIELD_REMOVED',
    forward: 'REQUIRED_FIELD_ADDED',
    path: 'Order.a',
    advice: 'Keep `required A a = 1;`.',
    fixed: 'required A a = 1;',
  },
  {
    old: 'message Line {}',
    next: '',
    backward: 'MESSAGE_REMOVED',
    path: 'Order.Line',
    advice: 'Keep the message Order.Line as it was.',
    fixed: 'message Line { option deprecated = true; }',
  },
  {
    old: 'oneof o { A a = 1; B b = 2; }',
    next: 'oneof p { A a = 1; }',
    backward: 'ONEOF_FIELD_REMOVED',
    path: 'Order.b',
    advice: 'Keep `B b = 2;` in the oneof p.',
    fixed: 'oneof p { A a = 1; B b = 2 [deprecated = true]; }',
  },
  {
    old: 'oneof o { A a = 1; }',
    next: 'oneof o { A a = 1; B b = 2; }',
    forward: 'ONEOF_FIELD_REMOVED',
    path: 'Order.b',
    advice: 'Declare `optional B b = 2;` outside the oneof o.',
    fixed: 'oneof o { A a = 1; } optional B b = 2;',
  },
  {
    old: 'optional A a = 1; optional B b = 2;',
    next: 'oneof o { A a = 1; B b = 2; }',
    backward: 'MULTIPLE_FIELDS_MOVED_TO_ONEOF',
    path: 'Order.o',
    advice: 'Leave b outside the oneof o',
    fixed: 'oneof o { A a = 1; } optional B b = 2;',
  },
  {
    old: 'optional A a = 1; oneof o { B b = 2; }',
    next: 'oneof o { A a = 1; B b = 2; }',
    backward: 'FIELD_MOVED_TO_EXISTING_ONEOF',
    path: 'Order.o',
    advice: 'Leave a outside the oneof o',
    fixed: 'optional A a = 1; oneof o { B b = 2; }',
  },
  {
    old: 'oneof o { A a = 1; B b = 2; }',
    next: 'optional A a = 1; optional B b = 2;',
    forward: 'MULTIPLE_FIELDS_MOVED_TO_ONEOF',
    path: 'Order.o',
    advice: 'Keep a, b together in the oneof o.',
    fixed: 'oneof o { A a = 1; B b = 2; }',
  },
  {
    old: 'optional group G = 1 { required A a = 1; }',
    next: 'optional group G = 1 {}',
    backward: 'REQUIRED_FIELD_REMOVED',
    forward: 'REQUIRED_FIELD_ADDED',
    path: 'Order.G.a',
    advice: 'Keep `required A a = 1;`.',
    fixed: 'optional group G = 1 { required A a = 1; }',
  },
])(
  '$old may not become $next, and the advice passes',
  ({ old, next, path, advice, fixed, ...kinds }) => {
    for (const direction of DIRECTIONS) {
      const kind = kinds[direction]
      const expected = kind ? [{ kind, path, advice: expect.stringContaining(advice) }] : []
      expect(compare(order(next), order(old), direction)).toMatchObject(expected)
      expect(compare(order(fixed), order(old), direction)).toEqual([])
    }
  },
)

test('a refusal says what changed, and offers numbers that neither schema uses or reserves', () => {
  const old = order('int32 total = 1; int32 tax = 2; int32 gone = 3;', P3)
  const next = order('string total = 1; sint32 tax = 2; reserved 4 to 6; reserved "tax_v2";', P3)
  expect(compare(next, old)).toMatchInlineSnapshot(`
    [
      {
        "advice": "Keep \`int32 total = 1;\`, and add \`string total_v2 = 7;\`, since the number 7 is free.",
        "kind": "FIELD_SCALAR_KIND_CHANGED",
        "path": "Order.total",
        "problem": "The field total (number 1) changed from int32 to string. These are encoded differently, so the new schema would misread or drop its value in old data.",
      },
      {
        "advice": "Keep \`int32 tax = 2;\`, and add \`sint32 tax_v3 = 8;\`, since the number 8 is free.",
        "kind": "FIELD_SCALAR_KIND_CHANGED",
        "path": "Order.tax",
        "problem": "The field tax (number 2) changed from int32 to sint32. These are encoded differently, so the new schema would misread or drop its value in old data.",
      },
    ]
  `)
  expect(compare(next, old, 'forward')[0]?.problem).toContain(
    'from int32 to string. These are encoded differently, so the old schema',
  )
})

test('the package must stay', () => {
  const [none, shop] = [parse('message A {}'), parse('package shop; message A {}')]
  expect(compare(none, shop)).toMatchObject([
    { kind: 'PACKAGE_CHANGED', advice: 'Keep `package shop;`.' },
  ])
  expect(compare(shop, none, 'forward')).toMatchObject([{ advice: 'Remove `package shop;`.' }])
})

describe('through an import', () => {
  const importing = (types: string, field = 'Money total = 1;'): File =>
    format.parse(
      `${P3} import "money.proto"; message Order { ${field} }`,
      [{ name: 'money.proto', text: P3 + types }],
      false,
    )

  test('a change counts if a field leads to it', () => {
    const money = (type: string, unused: string): File =>
      importing(
        `message Money { map<string, Cents> c = 1; Money m = 2; } message Cents { ${type} n = 1; } message Unused { ${unused} u = 1; }`,
      )
    expect(compare(money('int64', 'string'), money('int32', 'int32'))).toEqual([])
    expect(compare(money('string', 'int32'), money('int32', 'int32'))).toMatchObject([
      {
        kind: 'FIELD_SCALAR_KIND_CHANGED',
        path: 'Cents.n',
        advice: expect.stringContaining('Do that in "money.proto"'),
      },
    ])
  })

  test('a new message passes forward, as the advice says', () => {
    const old = parse(`${P3} message Order {}`)
    expect(
      compare(parse(`${P3} message Order { Money total = 1; } message Money {}`), old, 'forward'),
    ).toMatchObject([
      {
        kind: 'MESSAGE_REMOVED',
        path: 'Money',
        advice: expect.stringContaining('to a file of its own'),
      },
    ])
    expect(compare(importing('message Money {}'), old, 'forward')).toEqual([])
  })

  test('a long chain with two ways to each link is followed once, and without recursion', () => {
    const length = byDepth(100, 4000, 20_000)
    const links = Array.from(
      { length },
      (_, at) => `message M${at} { M${at + 1} a = 1; M${at + 1} b = 2; }`,
    )
    const chain = (type: string): File =>
      importing(`${links.join('')} message M${length} { ${type} n = 1; }`, 'M0 m = 1;')
    expect(compare(chain('string'), chain('int32'))).toMatchObject([{ path: `M${length}.n` }])
  })
})

test('the list of problems is bounded', () => {
  const many = (type: string): File =>
    order(Array.from({ length: 200 }, (_, at) => `${type} f${at} = ${at + 1};`).join(''), P3)
  expect(compare(many('string'), many('int32'))).toHaveLength(50)
})
