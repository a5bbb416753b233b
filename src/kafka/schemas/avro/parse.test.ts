import { expect, test } from 'vitest'

import { NESTING_MAX } from '../format.ts'
import { avroFormat } from './index.ts'
import { enumeration, field, parse, record } from './schemas.fixture.ts'

const order = (type: unknown, more: object = {}): object =>
  record('Order', [field('id', type, more)])

test.each<[string, unknown]>([
  ['Order.id has the unknown type "strng"', order('strng')],
  ['Order.id has no type', order(undefined)],
  ['Order.id has no items', order({ type: 'array' })],
  ['Order.id has a union within a union', order(['null', ['int']])],
  ['Order.id has the branch "int" twice', order(['int', { type: 'int', logicalType: 'date' }])],
  ['Order.id has the order "up"', order('int', { order: 'up' })],
  ['Order.id has the default "many": expected is a number', order('float', { default: 'many' })],
  ['Order.id has the size -1', order({ type: 'fixed', name: 'Id', size: -1 })],
  ['Order.id has the symbol "A" twice', order(enumeration('E', ['A', 'A']))],
  ['Order.id has the default "B"', order(enumeration('E', ['A'], { default: 'B' }))],
  ['defines the type "Order" again', order(enumeration('Order', ['A']))],
  ['Order has the field "a" twice', record('Order', [field('a', 'int'), field('a', 'long')])],
  ['Order has no fields', { type: 'record', name: 'Order' }],
  ['the schema has the name "int"', record('int', [])],
])('a new or stored schema is refused: %s', (message, schema) => {
  expect(() => parse(schema)).toThrow(message)
  expect(() => parse(schema, [], true)).toThrow(message)
})

test.each<[string, unknown]>([
  [
    'Order.id has the default null: expected is a value of the type "string", such as ""',
    order('string', { default: null }),
  ],
  ['has the default 2147483648', order('int', { default: 2 ** 31 })],
  ['has the default {}', order(record('Id', [field('n', 'int')]), { default: {} })],
  ['without an object for "Order"', order(['Order', 'null'], { default: {} })],
  ['has the namespace "my-shop"', record('my-shop.Order', [])],
  ['Order has the field "first name"', record('Order', [field('first name', 'int')])],
  ['has the symbol "1st"', enumeration('Place', ['1st'])],
])('only a new schema is refused: %s', (message, schema) => {
  expect(() => parse(schema)).toThrow(message)
  expect(() => parse(schema, [], true)).not.toThrow()
})

test('the largest long is a default, and the next integer is none', () => {
  const withDefault = (digits: string): string =>
    JSON.stringify(order('long', { default: 0 })).replace(':0', `:${digits}`)
  const schema = parse(withDefault('9223372036854775807'))
  expect(avroFormat.print(schema, false)).toContain('"default":9223372036854775807')
  expect(() => parse(withDefault('9223372036854775808'))).toThrow('has the default')
})

test('a default is checked against a type that is defined after it', () => {
  const later = record('Later', [field('n', 'int')])
  const withDefault = (value: object): object =>
    record('R', [field('a', 'Later', { default: value }), field('b', later)])
  expect(avroFormat.fieldNames(parse(withDefault({ n: 1 })))).toEqual(['a', 'b'])
  expect(() => parse(withDefault({ n: 'one' }))).toThrow('R.a has the default')
})

test('an invalid reference is named', () => {
  expect(() => parse('"A"', [{ name: 'A', text: '"B"' }])).toThrow('in its reference "A"')
})

test('types may be nested up to the limit', () => {
  const nested = (depth: number): unknown =>
    depth === 1 ? 'int' : record(`R${depth}`, [field('f', nested(depth - 1))])
  const printed = avroFormat.print(parse(nested(NESTING_MAX)), true)
  expect(printed).toBe(JSON.stringify(nested(NESTING_MAX)))
  expect(() => parse(nested(NESTING_MAX + 1))).toThrow('allowed are 100 levels')
})

test('a long chain of types that are used before their definitions is refused by the printer', () => {
  const chain = Array.from({ length: 3_000 }, (_, i) => record(`R${i}`, [field('f', `R${i + 1}`)]))
  const schema = parse([...chain, record('R3000', [])])
  expect(() => avroFormat.print(schema, false)).toThrow('nested too deeply')
})

test('a default that can be tried in exponentially many ways is refused', () => {
  const either = ['A', 'B']
  const types = either.map((name) => record(name, [field('f', either)]))
  const value = (depth: number): unknown => (depth === 0 ? 1 : { f: value(depth - 1) })
  const schema = record('R', [field('types', types), field('f', either, { default: value(60) })])
  expect(() => parse(schema)).toThrow('too complex')
})

test('a huge namespace with many names in it is refused', () => {
  const aliases = Array.from({ length: 5_000 }, (_, index) => `a${index}`)
  const schema = record('R', [], { namespace: 'n'.repeat(400_000), aliases })
  expect(() => parse(schema)).toThrow('too complex')
})
