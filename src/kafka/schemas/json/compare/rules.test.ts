import { describe, expect, test } from 'vitest'

import { closed, compare, DRAFT_2020, NUMBER, open, refusals, STRING } from '../schemas.fixture.ts'
import type { Written } from '../schemas.fixture.ts'

const NULL = { type: 'null' }
const INTEGER = { type: 'integer' }
const modern = (schema: object): object => ({ $schema: DRAFT_2020, ...schema })
const tuple = (items: object[], additionalItems: Written = true): object => ({
  items,
  additionalItems,
})
const needing = (...required: string[]): object => ({ required })

/** What the writer and the reader are, and what the reader refuses under the strict policy. */
const REFUSED: [writer: Written, reader: Written, refusal: string][] = [
  [STRING, NUMBER, 'TYPE_CHANGED (root)'],
  [NUMBER, INTEGER, 'TYPE_NARROWED (root)'],
  [STRING, { ...STRING, minLength: 1 }, 'MIN_LENGTH_ADDED (root)'],
  [{ pattern: 'a' }, { pattern: 'b' }, 'PATTERN_CHANGED (root)'],
  [{ exclusiveMaximum: -1 }, { exclusiveMaximum: -1.5 }, 'EXCLUSIVE_MAXIMUM_DECREASED (root)'],
  [
    '{"maximum":9223372036854775807}',
    '{"maximum":9223372036854775806}',
    'MAXIMUM_DECREASED (root)',
  ],
  ['{"minimum":1e-999999999}', '{"minimum":1e999999999}', 'MINIMUM_INCREASED (root)'],
  [{ multipleOf: 0.1 }, { multipleOf: 0.3 }, 'MULTIPLE_OF_EXPANDED (root)'],
  ['{"enum":[9007199254740993]}', '{"enum":[9007199254740992]}', 'ENUM_ARRAY_CHANGED (root)'],
  [{ enum: [1, '1'] }, { enum: [1] }, 'ENUM_ARRAY_NARROWED (root)'],
  // Every value stays valid, but Confluent's registry takes `const` and `enum` for two types.
  [{ const: 'x' }, { enum: ['x', 'y'] }, 'TYPE_CHANGED (root)'],
  [
    { ...STRING, const: 'x' },
    { ...STRING, enum: ['x', 'y'] },
    'COMBINED_TYPE_SUBSCHEMAS_CHANGED (root)',
  ],
  [{ not: INTEGER }, { not: NUMBER }, 'NOT_TYPE_EXTENDED (root)'],
  [open({ a: STRING }), open({ a: STRING }, needing('a')), 'REQUIRED_ATTRIBUTE_ADDED a'],
  [open({}), open({ a: STRING }, needing('a')), 'REQUIRED_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL a'],
  [
    closed({}),
    closed({ a: STRING }, needing('a')),
    'REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL a',
  ],
  [
    { patternProperties: { '^x-': NUMBER } },
    open({ 'x-a': STRING }),
    'PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL x-a',
  ],
  [
    open({ a: STRING }, { additionalProperties: NUMBER }),
    { additionalProperties: NUMBER },
    'PROPERTY_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL a',
  ],
  [
    { dependencies: { a: ['b'] } },
    { dependencies: { a: ['b', 'c'] } },
    'DEPENDENCY_ARRAY_EXTENDED a',
  ],
  [
    modern(open({})),
    modern({ dependentSchemas: { a: needing('b') } }),
    'DEPENDENCY_SCHEMA_ADDED a',
  ],
  [
    '{"properties":{"__proto__":{"type":"string"}}}',
    '{"properties":{"__proto__":{"type":"null"}}}',
    'TYPE_CHANGED __proto__',
  ],
  [
    open({ 'a.b': { additionalProperties: STRING } }),
    open({ 'a.b': { additionalProperties: NUMBER } }),
    'TYPE_CHANGED ["a.b"].*',
  ],
  [
    open({ lines: { items: open({ price: NUMBER }) } }),
    open({ lines: { items: open({ price: INTEGER }) } }),
    'TYPE_NARROWED lines[].price',
  ],
  [{ type: 'array' }, { items: STRING }, 'SCHEMA_ADDED []'],
  [{ uniqueItems: false }, { uniqueItems: true }, 'UNIQUE_ITEMS_ADDED (root)'],
  [modern({ type: 'array' }), modern({ contains: STRING }), 'MIN_CONTAINS_ADDED (root)'],
  [tuple([STRING]), tuple([STRING, STRING]), 'ITEM_ADDED_TO_OPEN_CONTENT_MODEL [1]'],
  [
    tuple([STRING, STRING], false),
    modern({ prefixItems: [STRING], items: false }),
    'ITEM_REMOVED_FROM_CLOSED_CONTENT_MODEL [1]',
  ],
  [tuple([STRING]), tuple([STRING], false), 'ADDITIONAL_ITEMS_REMOVED (root)'],
  [{ type: ['string', 'null'] }, STRING, 'TYPE_CHANGED (root)'],
  [{ oneOf: [STRING, NULL, NUMBER] }, { oneOf: [NUMBER, STRING] }, 'SUM_TYPE_NARROWED (root)'],
  [{ allOf: [STRING] }, { allOf: [STRING, { maxLength: 1 }] }, 'PRODUCT_TYPE_EXTENDED (root)'],
  [{ anyOf: [STRING, NULL] }, { oneOf: [STRING, NULL] }, 'COMBINED_TYPE_CHANGED (root)'],
  [
    { oneOf: [NULL, open({ a: STRING })] },
    { oneOf: [open({ a: NUMBER }), NULL] },
    'COMBINED_TYPE_SUBSCHEMAS_CHANGED a',
  ],
  [
    modern({ $ref: '#/$defs/a', $defs: { a: STRING } }),
    modern({ $ref: '#/$defs/a', maxLength: 1, $defs: { a: STRING } }),
    'TYPE_CHANGED (root)',
  ],
]

/** The same, for what only the lenient policy allows. */
const WAIVED: typeof REFUSED = [
  [open({}), open({ a: STRING }), 'OPTIONAL_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL a'],
  [
    open({}),
    open({ a: { ...STRING, default: '' } }, needing('a')),
    'REQUIRED_PROPERTY_WITH_DEFAULT_ADDED_TO_OPEN_CONTENT_MODEL a',
  ],
  [closed({ a: STRING }), closed({}), 'PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL a'],
  [open({}), closed({}), 'ADDITIONAL_PROPERTIES_REMOVED (root)'],
  [
    modern(open({})),
    modern({ unevaluatedProperties: STRING }),
    'UNEVALUATED_PROPERTIES_NARROWED (root)',
  ],
]

describe('verdicts', () => {
  test.each(REFUSED)('%j to %j is %s', (writer, reader, refusal) => {
    for (const isLenient of [false, true]) {
      expect(refusals(writer, reader, 'backward', isLenient)).toEqual([refusal])
      expect(refusals(reader, writer, 'forward', isLenient)).toEqual([refusal])
    }
  })

  test.each(WAIVED)('%j to %j is %s, unless the policy is lenient', (writer, reader, refusal) => {
    for (const [old, next, direction] of [
      [writer, reader, 'backward'],
      [reader, writer, 'forward'],
    ] as const) {
      expect(refusals(old, next, direction)).toEqual([refusal])
      expect(compare(old, next, direction)[0]?.advice).toContain('--policy LENIENT')
      expect(refusals(old, next, direction, true)).toEqual([])
    }
  })

  test.each<[Written, Written]>([
    [false, STRING],
    [open({ a: STRING }), {}],
    [INTEGER, { type: ['null', 'number'] }],
    [{ ...STRING, enum: ['a'] }, STRING],
    ['{"enum":[1.0,{"a":1,"b":2}]}', '{"enum":[{"b":2,"a":10e-1},1]}'],
    ['{"multipleOf":1e999999999}', '{"multipleOf":0.0625}'],
    [closed({}), closed({ a: STRING })],
    [modern(open({}, { unevaluatedProperties: false })), modern(open({ a: STRING }))],
    [
      open({ aéb: STRING }, { additionalProperties: false }),
      closed({}, { patternProperties: { '\\u00e9': STRING } }),
    ],
    [{ oneOf: [STRING, STRING, NULL] }, { anyOf: [NULL, STRING] }],
    // The first choice for the integer is the only one for the number.
    [{ anyOf: [INTEGER, { minimum: 0 }] }, { anyOf: [NUMBER, { ...INTEGER, title: 'a' }] }],
    [STRING, { $ref: '#/definitions/a', maxLength: 1, definitions: { a: STRING } }],
    [
      { ...STRING, 'connect.type': 'bytes' },
      { ...NUMBER, 'connect.type': 'bytes' },
    ],
  ])('%j to %j passes', (writer, reader) => {
    expect(compare(writer, reader)).toEqual([])
  })

  test('a pattern that needs backtracking must pass whether it matches or not', () => {
    const reader = (matched: object, additionalProperties: Written): object => ({
      patternProperties: { '^(?!x)': matched },
      additionalProperties,
    })
    const writer = closed({ a: STRING })
    expect(compare(writer, reader(STRING, STRING))).toEqual([])
    for (const doubtful of [reader(NUMBER, STRING), reader(STRING, false)]) {
      expect(compare(writer, doubtful)[0]?.problem).toContain('cannot run the pattern "^(?!x)"')
    }
  })

  test('a pattern that is exponential for a backtracking engine gets its answer', () => {
    const name = `${'a'.repeat(80)}-`
    const [only] = compare(
      closed({ [name]: STRING }),
      closed({}, { patternProperties: { '^(a+)+$': STRING } }),
    )
    expect(only?.problem).toMatch(/lists or matches, so it may refuse .* old one\.$/)
  })
})

describe('advice', () => {
  const short = (maxLength: number): object => ({ ...STRING, maxLength })
  const colours = (...values: string[]): object => ({ ...STRING, enum: values })

  test.each<
    [
      direction: 'backward' | 'forward',
      old: Written,
      next: Written,
      advice: string,
      ...followed: Written[],
    ]
  >([
    [
      'backward',
      short(9),
      short(5),
      'Set "maxLength" to 9 or more, or remove it.',
      short(9),
      short(10),
      STRING,
    ],
    ['forward', short(5), short(9), 'Set "maxLength" to 5 or less.', short(5), short(4)],
    ['forward', short(5), STRING, 'Keep "maxLength": 5.', short(5)],
    [
      'backward',
      { multipleOf: 6 },
      { multipleOf: 4 },
      'Set "multipleOf" to 6 or a divisor of it, or remove it.',
      { multipleOf: 3 },
      {},
    ],
    [
      'forward',
      { multipleOf: 6 },
      { multipleOf: 4 },
      'Set "multipleOf" to 6 or a multiple of it.',
      { multipleOf: 12 },
    ],
    [
      'backward',
      STRING,
      NUMBER,
      'Go back to "type": "string". Or allow both, with "type": ["string","number"].',
      { type: ['string', 'number'] },
    ],
    ['forward', INTEGER, NUMBER, 'Go back to "type": "integer".', INTEGER],
    [
      'backward',
      colours('red', 'blue'),
      colours('red', 'pink'),
      'Keep the enum value "blue".',
      colours('red', 'pink', 'blue'),
    ],
    [
      'forward',
      colours('red', 'blue'),
      colours('red', 'pink'),
      'Leave out the enum value "pink".',
      colours('red'),
    ],
    ['backward', STRING, colours('red'), 'Remove "enum": ["red"].', STRING],
    [
      'forward',
      STRING,
      { type: ['string', 'null'] },
      'Leave out the type "null".',
      { type: ['string'] },
    ],
    [
      'backward',
      { oneOf: [STRING, NULL] },
      { oneOf: [STRING] },
      'Keep the "oneOf" branch {"type":"null"}.',
      { oneOf: [NULL, STRING] },
    ],
    [
      'backward',
      colours('red'),
      { anyOf: [colours('red'), NULL] },
      'Go back to "enum": ["red"] with "type": "string", and change only what is within it.',
      { type: ['string', 'null'], enum: ['red', null] },
    ],
    [
      'backward',
      closed({}),
      closed({ a: STRING }, needing('a')),
      'Take "a" out of "required", or give it a "default".',
      closed({ a: STRING }),
      closed({ a: { ...STRING, default: '' } }, needing('a')),
    ],
    [
      'forward',
      open({ a: STRING }, needing('a')),
      open({ a: STRING }),
      'Keep "a" in "required".',
      open({ a: STRING }, needing('a')),
    ],
    [
      'backward',
      { additionalProperties: NUMBER },
      open({ a: STRING }),
      'Give "a" the old schema\'s "additionalProperties" as its schema, or leave it out.',
      open({ a: NUMBER }),
      open({}),
    ],
    [
      'backward',
      tuple([STRING]),
      tuple([STRING, NULL]),
      'Give the tuple as many positions as the old schema does.',
      tuple([STRING]),
    ],
  ])('%s, %j to %j: %s', (direction, old, next, advice, ...followed) => {
    expect(compare(old, next, direction).map((one) => one.advice)).toEqual([advice])
    for (const fixed of followed) expect(compare(old, fixed, direction)).toEqual([])
  })

  test('an optional property in an open object is explained, and each way out works', () => {
    const order = (customer: object): object => open({ customer: open(customer) })
    const [old, next] = [order({}), order({ email: STRING })]
    expect(compare(old, next)).toEqual([
      {
        kind: 'OPTIONAL_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL',
        path: 'customer.email',
        problem:
          'The old schema allows properties that it does not list, so old data may already have "email" with a value that the new schema refuses.',
        advice:
          'To add such properties, set the subject\'s compatibilityPolicy to LENIENT (highwater schema config SUBJECT --policy LENIENT), or its level to FORWARD. Or give "email" the schema {}, which allows any value.',
      },
    ])
    expect(compare(old, next, 'backward', true)).toEqual([])
    expect(compare(old, next, 'forward')).toEqual([])
    expect(compare(old, order({ email: {} }))).toEqual([])
  })
})
