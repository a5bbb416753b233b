import { expect, test } from 'vitest'

import { Prng } from '#foundation/base'
import { byDepth, firstSeed } from '../../../../test/harness/depth.ts'
import { avroFormat } from './index.ts'
import { parseOrNull, randomPair } from './random-pairs.fixture.ts'
import { enumeration, field, parse, record } from './schemas.fixture.ts'

const print = (schema: unknown, normalize = false): string =>
  avroFormat.print(parse(schema), normalize)
const identity = (schema: unknown): string => avroFormat.identity(parse(schema))
const withField = (text: string): string =>
  `{"type":"record","name":"R","fields":[{"name":"f",${text}}]}`

test("the text has Java's order of keys, and keeps docs and properties", () => {
  const text = `{ "aliases": ["n.Old"], "z": 1, "7": 2, // the order of Java differs
    "fields": [{ "default": "", "type": { "type": "string" }, "doc": "d", "name": "f" }],
    "name": "n.R", "type": "record" }`
  expect(print(text)).toBe(
    '{"type":"record","name":"R","namespace":"n","fields":[{"name":"f","type":"string","doc":"d","default":""}],"z":1,"7":2,"aliases":["Old"]}',
  )
})

test.each([
  ['1', '1', '1.0'],
  ['1.50', '1.5', '1.5'],
  ['1e7', '1.0E7', '1.0E7'],
  ['0.00012', '1.2E-4', '1.2E-4'],
  ['-0.0', '-0.0', '-0.0'],
  ['3.141592653589793', '3.141592653589793', '3.1415927'],
  ['"2"', '2.0', '2.0'],
  ['"NaN"', '"NaN"', '"NaN"'],
])("a float's default %s is printed as %s, and normalized to %s", (written, printed, normal) => {
  const [text, ...expected] = [written, printed, normal].map((value) =>
    withField(`"type":"float","default":${value}`),
  )
  expect([print(text), print(text, true)]).toEqual(expected)
})

test('a referenced type stays a name, unless the text is resolved', () => {
  const color = enumeration('Color', ['RED'], { namespace: 'paint' })
  const car = record('Car', [field('a', 'paint.Color'), field('b', 'paint.Color')])
  const schema = parse(car, [{ name: 'paint.Color', text: JSON.stringify(color) }])
  expect(avroFormat.print(schema, false)).toBe(JSON.stringify(car))
  expect(JSON.parse(avroFormat.render(schema, 'resolved') ?? '')).toEqual(
    record('Car', [field('a', color), field('b', 'paint.Color')]),
  )
  expect(avroFormat.render(schema, 'serialized')).toBeNull()
})

test('a name within an object is printed bare, as Apache Avro 1.12.2 needs it', () => {
  const pair = (second: unknown): unknown =>
    record('Pair', [field('a', enumeration('Color', ['RED'])), field('b', second)])
  expect(JSON.parse(print(pair({ type: 'Color' })))).toEqual(pair('Color'))
})

test('normalizing sorts properties and aliases, with a valid logical type first', () => {
  const type = '{"type":"bytes","scale":2,"a":{"y":1,"x":2},"precision":4,"logicalType":"decimal"}'
  expect(print(withField(`"type":${type},"z":1,"b":2,"aliases":["y","x"]`), true)).toBe(
    withField(
      '"type":{"type":"bytes","logicalType":"decimal","precision":4,"scale":2,"a":{"x":2,"y":1}},"aliases":["x","y"],"b":2,"z":1',
    ),
  )
  expect(print({ type: 'string', logicalType: 'date', a: 1 }, true)).toBe(
    '{"type":"string","a":1,"logicalType":"date"}',
  )
})

test("normalizing keeps a default for a union's second branch", () => {
  const text = withField('"type":["null","string"],"default":"a"')
  expect(print(text, true)).toBe(text)
})

test('a file keeps its identity when JavaScript parses and prints it', () => {
  const file = withField('"type":"double","default":1.0,"b":1e3,"7":0')
  expect(identity(JSON.parse(file))).toBe(identity(file))
})

test('a changed default, doc or property changes the identity', () => {
  const endings = [
    '',
    ',"default":9007199254740992',
    ',"default":9007199254740993',
    ',"doc":""',
    ',"x":1',
  ]
  const identities = endings.map((ending) => identity(withField(`"type":"long"${ending}`)))
  expect(new Set(identities).size).toBe(endings.length)
})

test('a normalized schema that uses an inner type of its reference can be read again', () => {
  const inner = record('Inner', [field('ratio', 'double', { default: 1 })])
  const references = [{ name: 'Outer', text: JSON.stringify(record('Outer', [field('a', inner)])) }]
  const text = avroFormat.print(parse(record('R', [field('b', 'Inner')]), references), true)
  expect(avroFormat.fieldNames(parse(text, references, true))).toEqual(['b'])
})

/** A print drops the dot, as Java's does. Read again, the alias has a namespace, which such a name spells out. */
const KEYWORDS = 'record enum array map union fixed null boolean int long float double bytes string'
const KEYWORD_WITHOUT_NAMESPACE = RegExp(`"\\.(${KEYWORDS.replaceAll(' ', '|')})"`)

test.each(KEYWORDS.split(' '))(
  'the alias ".%s" is spelled in two ways, which the registry takes for one schema',
  (word) => {
    const first = print({ type: 'record', name: 'b.R', fields: [], aliases: [`.${word}`] })
    const second = print(first)
    expect([first, second].map((text) => JSON.parse(text).aliases)).toEqual([[word], [`b.${word}`]])
    expect([print(second), identity(second)]).toEqual([second, identity(first)])
  },
)

test('a printed schema is printed the same again, and keeps its identity', () => {
  const prng = new Prng(firstSeed)
  for (let count = byDepth(100, 1_000, 5_000); count > 0; count--) {
    const { next, dependencies } = randomPair(prng)
    const schema = parseOrNull(next, dependencies)
    if (schema === null || KEYWORD_WITHOUT_NAMESPACE.test(next)) continue
    const references = dependencies.map((text) => ({ name: '', text }))
    for (const normalize of [false, true]) {
      const text = avroFormat.print(schema, normalize)
      const stored = parse(text, references, true)
      expect(avroFormat.print(stored, normalize)).toBe(text)
      if (!normalize) expect(avroFormat.identity(stored)).toBe(avroFormat.identity(schema))
    }
  }
})
