import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'

import { describe, expect, onTestFinished, test } from 'vitest'

import { InvalidSchema, NESTING_MAX } from '../format.ts'
import { jsonFormat } from './index.ts'
import { DRAFT_2020, DRAFT_4, NUMBER, open, parse, STRING, times } from './schemas.fixture.ts'
import type { Written } from './schemas.fixture.ts'

const BACKWARD = { direction: 'backward', isLenient: false } as const

describe('the text', () => {
  const schema = parse(
    '{ "properties": {"b": {"maximum": 9223372036854775807.0}, "1": true}, "$id": "x" }',
  )

  test('loses only its white space', () => {
    const text = '{"properties":{"b":{"maximum":9223372036854775807.0},"1":true},"$id":"x"}'
    expect([jsonFormat.print(schema, false), jsonFormat.identity(schema)]).toEqual([text, text])
    expect(jsonFormat.fieldNames(schema)).toEqual(['b', '1'])
  })

  test('has its keys sorted if it is normalized', () => {
    expect(jsonFormat.print(schema, true)).toBe(
      '{"$id":"x","properties":{"1":true,"b":{"maximum":9223372036854775807.0}}}',
    )
  })
})

describe('drafts', () => {
  test.each<[Written, string]>([
    ['[]', '# is [], but in draft 7 it must be a schema (an object, true or false)'],
    [
      open({ a: { type: 'text' } }),
      '#/properties/a/type is "text", but in draft 7 it must be one of array, boolean,',
    ],
    [{ items: [{ minLength: -1 }] }, '#/items/0/minLength is -1, but in draft 7 it must be >= 0'],
    [{ $schema: 'urn:own', exclusiveMinimum: true }, 'in draft 7 it must be a number'],
    [{ $schema: DRAFT_4, minimum: 1, exclusiveMinimum: 1 }, 'in draft 4 it must be a boolean'],
    [
      { $schema: 'https://json-schema.org/draft-06/schema', required: true },
      'in draft 6 it must be an array',
    ],
    [
      { $schema: 'http://json-schema.org/draft/2019-09/schema#', $defs: { a: 1 } },
      '#/$defs/a is 1, but in draft 2019-09',
    ],
    [{ $schema: DRAFT_2020, items: [STRING] }, 'in draft 2020-12 it must be a schema'],
    [{ $ref: '#/parts/a', parts: { a: { type: 'record' } } }, '#/parts/a has the type "record"'],
    [`{"maximum":1.${'1'.repeat(1000)}}`, '# has a maximum of over 1000 digits'],
  ])('refusal %# names the place and the cause', (schema, message) => {
    expect(() => parse(schema)).toThrow(InvalidSchema)
    expect(() => parse(schema)).toThrow(message)
  })

  test.each<Written>([
    false,
    { $schema: DRAFT_4, minimum: 1, exclusiveMinimum: true, required: [] },
    { enum: ['a', 'a'], format: 'own', 'connect.index': 1 },
    { $ref: 'http://json-schema.org/draft-07/schema#/definitions/stringArray' },
  ])('%j is accepted, as by Confluent', (schema) => {
    expect(jsonFormat.print(parse(schema), false)).toBe(JSON.stringify(schema))
  })

  test('a stored schema opens although it has mistakes and a remote $ref', () => {
    const stored = (uri: string) =>
      parse(open({ a: { $ref: uri }, b: { type: 7, required: 1 }, c: 3 }), {}, true)
    expect(jsonFormat.compare(stored('urn:a'), stored('urn:a'), BACKWARD)).toEqual([])
    expect(jsonFormat.compare(stored('urn:b'), stored('urn:a'), BACKWARD)).toMatchObject([
      { path: 'a' },
    ])
  })
})

describe('$ref', () => {
  test.each<[string, Written, Record<string, Written>?]>([
    [
      'a pointer with escapes',
      { $ref: '#/definitions/a~1b~0%20c', definitions: { 'a/b~ c': STRING } },
    ],
    ['a pointer into a list', { $ref: '#/x/1', x: [NUMBER, STRING] }],
    ['$defs for definitions', { $ref: '#/$defs/a', definitions: { a: STRING } }],
    [
      'an anchor of draft 4',
      { $schema: DRAFT_4, $ref: '#a', definitions: { b: { id: '#a', ...STRING } } },
    ],
    [
      'an $anchor',
      { $schema: DRAFT_2020, $ref: '#a', $defs: { enum: { $anchor: 'a', ...STRING } } },
    ],
    [
      'an inner $id',
      { $id: 'app://x/a/b', $ref: 'c', definitions: { c: { $id: '/a/c', ...STRING } } },
    ],
    ['a dependency', { $ref: './a.json' }, { 'a.json': STRING }],
    ['a name that is relative to $id', { $id: 'app://x/y/z', $ref: 'app://x/y/a' }, { a: STRING }],
    [
      'a $ref that is relative to $id',
      { $id: 'app://x/y/z', $ref: '../a' },
      { 'app://x/a': STRING },
    ],
    ['a name beside a URN', { $id: 'urn:x:y', $ref: 'a' }, { a: STRING }],
    [
      "a dependency's own definitions and dependencies",
      { $ref: 'in/a#/definitions/x', definitions: { y: NUMBER } },
      { b: STRING, 'in/a': { definitions: { x: { $ref: '#/definitions/y' }, y: { $ref: 'b' } } } },
    ],
  ])('resolves %s', (_, schema, dependencies) => {
    expect(parse(schema, dependencies).root.shape.kind).toBe('string')
  })

  test('a change within a dependency is seen', () => {
    const using = (city: object) => parse(open({ home: { $ref: 'a' } }), { a: open({ city }) })
    expect(jsonFormat.compare(using(NUMBER), using(STRING), BACKWARD)).toMatchObject([
      { path: 'home.city' },
    ])
  })

  test.each<[Written, string]>([
    [
      open({ a: { $ref: '#/definitions/b' } }),
      '#/properties/a has the $ref "#/definitions/b", which points to nothing',
    ],
    [{ $ref: '#/constructor' }, 'points to nothing'],
    [{ if: { $ref: '#a' }, default: { $id: '#a' } }, 'points to nothing'],
    [{ $ref: '#/title', title: 'a' }, '#/title is "a", but a schema is an object'],
    [{ $ref: '#' }, 'is in a circle of $refs'],
  ])('%j is refused', (schema, message) => {
    expect(() => parse(schema)).toThrow(message)
  })

  test('makes no request', async () => {
    const paths: unknown[] = []
    const server = createServer((request, response) => {
      paths.push(request.url)
      response.setHeader('connection', 'close').end('{}')
    }).listen(0, '127.0.0.1')
    onTestFinished(() => void server.close())
    await once(server, 'listening')
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
    for (const schema of [
      { $ref: `${url}/a` },
      { $id: `${url}/b`, $schema: `${url}/c`, not: { $ref: 'd' } },
    ]) {
      expect(() => parse(schema)).toThrow('register that schema, and name it in "references"')
      const stored = parse(schema, {}, true)
      expect(jsonFormat.compare(stored, stored, BACKWARD)).toEqual([])
    }
    // A request of the parser's would have come before this one.
    await (await fetch(`${url}/last`)).text()
    expect(paths).toEqual(['/last'])
  })
})

describe('limits', () => {
  const nested = (levels: number): string =>
    `${'{"properties":{"a":'.repeat(levels - 1)}{}${'}}'.repeat(levels - 1)}`

  test('subschemas nest up to the limit', () => {
    expect(jsonFormat.fieldNames(parse(nested(NESTING_MAX)))).toEqual(['a'])
    expect(() => parse(nested(NESTING_MAX + 1))).toThrow('allowed are 100 levels of subschemas')
    expect(() => parse(nested(50_000))).toThrow(InvalidSchema)
  })

  test('a long chain of $refs is refused', () => {
    const links = [...times(10_000, (index) => ({ $ref: `#/links/${index + 1}` })), STRING]
    expect(() => parse({ $ref: '#/links/0', links })).toThrow('in a chain of over 100')
  })
})
