import { create, toBinary } from '@bufbuild/protobuf'
import type { MessageInitShape } from '@bufbuild/protobuf'
import { WireType } from '@bufbuild/protobuf/wire'
import {
  DescriptorProtoSchema,
  Edition,
  FieldOptionsSchema,
  FileDescriptorProtoSchema,
  SymbolVisibility,
} from '@bufbuild/protobuf/wkt'
import { describe, expect, test } from 'vitest'
import { Prng } from '#foundation/base'
import { seeds } from '../../../../test/harness/depth.ts'
import { InvalidSchema, NESTING_MAX } from '../format.ts'
import type { Dependency } from '../format.ts'
import { WRITTEN_FILES } from './files.fixture.ts'
import { protobufFormat as format } from './index.ts'
import { KNOWN_FILES } from './known-files.ts'
import { decodeDescriptor } from './read-descriptor.ts'

const P3 = 'syntax = "proto3";'

function refusal(text: string, dependencies: readonly Dependency[] = [], isStored = false): string {
  try {
    format.parse(text, dependencies, isStored)
    return 'accepted'
  } catch (error) {
    if (error instanceof InvalidSchema) return error.message
    throw error
  }
}

function serialized(
  text: string,
  dependencies: readonly Dependency[] = [],
  isStored = false,
): string {
  return format.render(format.parse(text, dependencies, isStored), 'serialized') ?? ''
}

function descriptor(init: MessageInitShape<typeof FileDescriptorProtoSchema>): string {
  const proto = create(FileDescriptorProtoSchema, init)
  return Buffer.from(toBinary(FileDescriptorProtoSchema, proto)).toString('base64')
}

describe('an invalid text', () => {
  test.each([
    [' ', 'it is empty'],
    ['nonsense', 'it is neither .proto text nor a descriptor in base64'],
    ['edition = "2022";', 'line 1: the edition is "2022": allowed are "2023" and "2024"'],
    ...[
      ['optional int32 a = 1;', 'A.a is optional, which editions do not allow'],
      ['group G = 1 {}', 'use features.message_encoding'],
      ['repeated int32 a = 1 [packed = true];', 'use features.repeated_field_encoding'],
      ['int32 a = 1 [features.field_presence = IMPLICIT, default = 1];', 'cannot have a default'],
      ['A a = 1 [features.field_presence = IMPLICIT];', 'A.a cannot have features.field_presence'],
      ['int32 a = 1 [features.message_encoding = DELIMITED];', 'cannot have features.message_enc'],
      ['enum E { ONE = 1; }', 'must be 0 in an open enum'],
      ['reserved "a";', 'expected an integer'],
    ].map(([body, cause = '']) => [`edition = "2023"; message A { ${body} }`, cause]),
    ['syntax = "proto4";', 'line 1: the syntax is "proto4"'],
    ['/* a\r\n b */ // c\r\nmessage A {', "line 3: expected '}', but found the end of the text"],
    ['/* open', "line 1: a comment has no '*/'"],
    ['import "a\n";', 'line 1: a string does not end on its line'],
    ['import "\\q";', 'line 1: a string has an unknown escape'],
    [
      '\nimport "a.proto";',
      'line 2: the import "a.proto" is unknown: register that file, and name it in references',
    ],
    [
      'package google.type; import "google/type/date.proto"; message Date {}',
      'google.type.Date is declared here and in the import',
    ],
    ['message A { int32 a = 1; }', 'A.a needs optional, required or repeated in proto2'],
    ['message A { optional int32 a = 1 [default = "x"]; }', 'A.a cannot have the default "x"'],
    ['message A { optional uint32 a = 1 [default = -1]; }', 'A.a cannot have the default -1'],
    ['message A {} extend A { optional int32 a = 1; }', 'which A does not offer to extensions'],
  ])('%j is refused', (text, cause) => {
    expect(refusal(text)).toContain(cause)
  })

  test.each([
    ['B b = 1;', 'the type B of b is unknown: declare it'],
    ['google.type.Date d = 1;', 'is unknown: add import "google/type/date.proto";'],
    ['int32 a = 1; int32 b = 1;', 'A.b has the number 1, which a has too'],
    ['int32 a = 1; string a = 2;', 'A.a is declared twice'],
    ['map<string, int32> a = 1; message AEntry {}', 'A.AEntry is declared twice'],
    [
      'enum E { X = 0; } enum F { X = 0; }',
      'A.X is declared twice: the names of values count beside',
    ],
    ['reserved 2 to 9; int32 a = 9;', 'A.a has the number 9, which is reserved'],
    ['reserved "a"; int32 a = 1;', 'A.a has a name that is reserved'],
    ['reserved 2 to 9, 9;', 'A has two ranges with the number 9'],
    ['int32 a = 0;', 'A.a has the number 0: allowed are 1 to 536870911'],
    ['int32 a = 19000;', 'except 19000 to 19999'],
    ['required int32 a = 1;', 'A.a is required, which proto3 does not allow'],
    ['int32 a_b = 1; int32 aB = 2;', 'A.aB has the same name in JSON as a_b'],
    ['map<float, int32> a = 1;', 'the keys of a map cannot be float'],
    ['oneof o { repeated int32 a = 1; }', 'a field of the oneof o cannot be repeated'],
    ['oneof o {}', 'the oneof A.o has no field'],
    ['enum E { X = 1; }', 'the first value of A.E is 1, but must be 0 in proto3'],
    ['enum E { X = 0; Y = 0; }', 'that needs option allow_alias = true;'],
    ['string a = 1 [packed = true];', 'A.a cannot be packed'],
    ['int32 a = 1 [deprecated = "yes"];', 'deprecated has the type bool, and cannot hold "yes"'],
  ])('%j is refused with its line', (body, cause) => {
    const message = refusal(`${P3}\nmessage A {\n${body}\n}`)
    expect(message).toMatch(/^line 3: /)
    expect(message).toContain(cause)
  })

  test('a mistake in a reference names it', () => {
    expect(refusal(P3, [{ name: 'a.proto', text: '{}' }])).toMatch(
      /^in the reference "a.proto", line 1/,
    )
  })
})

describe('an invalid descriptor', () => {
  const field = { name: 'a', number: 1, type: 5 }
  const options = create(FieldOptionsSchema)
  options.$unknown = [{ no: 7777, wireType: WireType.Varint, data: Uint8Array.of(1) }]

  test.each([
    [{ name: 'A {} message B' }, 'in the place of a name'],
    [
      { name: 'A', enumType: [{ name: 'E', value: [{ name: 'option' }] }] },
      'in the place of a name',
    ],
    [
      { name: 'A', field: [{ ...field, defaultValue: '1]; //' }] },
      'in the place of a name or number',
    ],
    [{ name: 'A', field: [{ ...field, oneofIndex: 0 }] }, 'the oneof of a is missing'],
    [
      { name: 'A', field: [field, { ...field, name: 'b' }] },
      'A.b has the number 1, which a has too',
    ],
    [
      { name: 'A', field: [{ ...field, options }] },
      'the number 7777 of google.protobuf.FieldOptions, which no imported file defines',
    ],
    [
      { name: 'A', field: [{ ...field, type: 10, typeName: '.A' }] },
      'the group a has no message of its name',
    ],
  ])('is refused: %#', (message, cause) => {
    expect(refusal(descriptor({ messageType: [message] }))).toContain(cause)
  })

  test('may set an option that it defines itself as delimited', () => {
    const text = `edition = "2023"; import "google/protobuf/descriptor.proto";
      option (note).size = 1;
      message Note { int32 size = 1; }
      extend google.protobuf.FileOptions { Note note = 60000 [features.message_encoding = DELIMITED]; }`
    expect(serialized(serialized(text))).toBe(serialized(text))
  })

  const empty = 'google/protobuf/empty.proto'
  const enumType = [
    { name: 'E', visibility: SymbolVisibility.VISIBILITY_LOCAL, value: [{ name: 'A', number: 0 }] },
  ]
  test.each<[MessageInitShape<typeof FileDescriptorProtoSchema>, string]>([
    [{ syntax: 'proto3', optionDependency: [empty] }, '"import option", which needs edition 2024'],
    [
      {
        syntax: 'editions',
        edition: Edition.EDITION_2024,
        dependency: [empty],
        weakDependency: [0],
      },
      '"import weak", which edition 2024 does not allow',
    ],
    [
      { messageType: [{ name: 'M', visibility: SymbolVisibility.VISIBILITY_EXPORT }] },
      'M has "export", which needs edition 2024',
    ],
    [{ messageType: [{ name: 'M', enumType }] }, 'E has "local", which needs edition 2024'],
  ])('a new one is refused if its syntax has no keyword for a part of it: %#', (file, cause) => {
    expect(refusal(descriptor(file))).toContain(cause)
    expect(() => format.parse(descriptor(file), [], true)).not.toThrow()
  })

  test('an unknown edition is refused by name', () => {
    expect(refusal(descriptor({ syntax: 'editions', edition: Edition.EDITION_2026 }))).toContain(
      'the edition is "2026"',
    )
  })
})

describe('a name', () => {
  const typesOf = (
    text: string,
    dependencies: readonly Dependency[] = [],
    isStored = false,
  ): string[] =>
    decodeDescriptor(serialized(text, dependencies, isStored)).messageType.flatMap((it) =>
      it.field.map(({ typeName }) => typeName),
    )

  test('means the innermost type', () => {
    const text = `${P3} package a.b; message T {} message M { message T {} T x = 1; b.T y = 2; .a.b.T z = 3; }`
    expect(typesOf(text)).toEqual(['.a.b.M.T', '.a.b.T', '.a.b.T'])
  })

  test('is hidden by an inner one with its first part, unless the schema is stored', () => {
    const text = `${P3} package a; message T {} message M { message a {} a.T x = 1; }`
    expect(refusal(text)).toContain('an inner name hides it, so write .a.T')
    expect(typesOf(text, [], true)).toEqual(['.a.T'])
  })

  test('is passed on only by a public import', () => {
    const inner = { name: 'inner.proto', text: `${P3} message T {}` }
    const through = (modifier: string): Dependency[] => [
      inner,
      { name: 'outer.proto', text: `${P3} import ${modifier} "inner.proto";` },
    ]
    const text = `${P3} import "outer.proto"; message M { T t = 1; }`
    expect(typesOf(text, through('public'))).toEqual(['.T'])
    expect(refusal(text, through(''))).toContain('add import "inner.proto";')
    // Clients could not load the descriptor of a stored schema without the import.
    expect(decodeDescriptor(serialized(text, through(''), true)).dependency).toEqual([
      'outer.proto',
      'inner.proto',
    ])
  })

  test('of a known file needs no reference, but a reference comes first', () => {
    const all = [...KNOWN_FILES.keys()].map((it) => `import "${it}";`).join('')
    const text = `${P3} ${all} message M { google.type.Money m = 1; confluent.type.Decimal d = 2; }`
    expect(typesOf(text)).toEqual(['.google.type.Money', '.confluent.type.Decimal'])
    const own = {
      name: 'google/type/money.proto',
      text: `${P3} package google.type; message Coin {}`,
    }
    expect(typesOf(text.replace('Money m', 'Coin m'), [own])).toContain('.google.type.Coin')
  })
})

test('a stored schema may have the mistakes that Confluent accepts', () => {
  const text = `${P3} import "gone.proto"; message A { int32 a = 1; int32 b = 1 [deprecated = 7]; }`
  expect(format.print(format.parse(text, [], true), true)).toContain(
    'int32 b = 1 [deprecated = 7];',
  )
})

describe('limits', () => {
  const nested = (depth: number): string =>
    `${P3}${'message M {'.repeat(depth)} map<string, M> m = 1; ${'}'.repeat(depth)}`
  const tooDeep = `nested over ${NESTING_MAX} levels deep`

  test('the deepest text is also accepted as a descriptor', () => {
    expect(refusal(serialized(nested(NESTING_MAX)))).toBe('accepted')
  })

  test.each([NESTING_MAX + 1, 500])('%i levels are refused', (depth) => {
    expect(refusal(nested(depth))).toContain(tooDeep)
    expect(refusal(`option (a) = ${'{a:'.repeat(depth)}1${'}'.repeat(depth)};`)).toContain(tooDeep)
    expect(refusal(`option (a)${'.a'.repeat(depth)} = 1;`)).toContain(tooDeep)
    let message = create(DescriptorProtoSchema, { name: 'M' })
    for (let level = 1; level < depth; level++)
      message = create(DescriptorProtoSchema, { name: 'M', nestedType: [message] })
    expect(refusal(descriptor({ messageType: [message] }))).toContain(tooDeep)
  })

  test('a text that would grow many times over is refused', { tags: 'ci' }, () => {
    const name = 'a'.repeat(990)
    expect(refusal(`option (${name}) = [${'1,'.repeat(3000)}1];`)).toContain('too complex')
    expect(refusal(`package ${name}; message ${name} {}`)).toContain('has over 1000 characters')
    const file = format.parse(
      `package ${name}; message M { ${'optional M m = 1;'.repeat(17_000)} }`,
      [],
      true,
    )
    expect(() => format.print(file, true)).toThrow('as text it has over 16000000 characters')
  })
})

test('a damaged schema is refused, or printed so that it parses to the same schema', () => {
  const texts = WRITTEN_FILES.map(
    ({ text }, index) => [text, WRITTEN_FILES.slice(0, index)] as const,
  )
  const samples = texts.flatMap(([text, imports]) => [
    { bytes: Buffer.from(text), encoding: 'utf8' as const, imports },
    {
      bytes: Buffer.from(serialized(text, imports), 'base64'),
      encoding: 'base64' as const,
      imports,
    },
  ])
  for (const seed of seeds(15, 300, 4000)) {
    const random = new Prng(seed)
    const { bytes, encoding, imports } = random.pick(samples)
    const damaged = Buffer.from(bytes)
    damaged[random.int(0, bytes.length - 1)] = random.chance(0.5)
      ? random.int(0, 20)
      : random.pick([...bytes])
    const text = damaged.toString(encoding)
    if (refusal(text, imports) !== 'accepted') continue
    const schema = format.parse(text, imports, false)
    for (const again of [format.print(schema, false), serialized(text, imports)]) {
      expect(format.identity(format.parse(again, imports, false)), `seed ${seed}`).toBe(
        format.identity(schema),
      )
    }
  }
})
