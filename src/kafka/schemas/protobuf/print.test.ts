import type { DescriptorProto } from '@bufbuild/protobuf/wkt'
import { describe, expect, test } from 'vitest'
import { seeds } from '../../../../test/harness/depth.ts'
import type { Dependency } from '../format.ts'
import { CUSTOM_OPTIONS, randomFile, WRITTEN_FILES } from './files.fixture.ts'
import { protobufFormat as format } from './index.ts'
import { decodeDescriptor } from './read-descriptor.ts'
import type { File } from './tree.ts'

const P3 = 'syntax = "proto3";'
const parse = (text: string, imports: readonly Dependency[] = [CUSTOM_OPTIONS]): File =>
  format.parse(text, imports, false)
const serialized = (file: File): string => format.render(file, 'serialized') ?? ''
const identityOf = (text: string): string => format.identity(parse(text))

/** Each message with the indexes by which a record names it. */
function positions(file: File): string[] {
  const within = (messages: DescriptorProto[], path: string): string[] =>
    messages.flatMap((it, index) => [
      `${path}${index} ${it.name}`,
      ...within(it.nestedType, `${path}${index}.`),
    ])
  return within(decodeDescriptor(serialized(file)).messageType, '')
}

const SAMPLES = [
  ...WRITTEN_FILES.map((it, index) => ({ ...it, imports: WRITTEN_FILES.slice(0, index) })),
  ...seeds(2, 15, 200).map((seed) => ({ ...randomFile(seed), imports: [CUSTOM_OPTIONS] })),
]

test('printing is stable, and keeps the identity and the position of every message', () => {
  for (const { name, text, imports } of SAMPLES) {
    const original = parse(text, imports)
    const sent = parse(serialized(original), imports)
    expect(format.print(sent, true), name).toBe(format.print(original, true))
    for (const [file, normalize] of [
      [original, false],
      [original, true],
      [sent, false],
    ] as const) {
      const printed = format.print(file, normalize)
      const again = parse(printed, imports)
      expect(format.print(again, normalize), name).toBe(printed)
      expect(positions(again), name).toEqual(positions(original))
      if (!normalize) expect(format.identity(again), name).toBe(format.identity(original))
    }
  }
})

describe('the layout', () => {
  const text = `${P3} package shop; import "google/type/date.proto"; import "confluent/meta.proto";
    enum Kind { NONE = 0; B = 2; A = 1; }
    message Order { // A comment.
      message Line {} map<string, Line> lines = 3; google.type.Date day = 2; reserved 9;
      oneof by { string card = 4; }
      bytes total = 1 [(confluent.field_meta).tags = "PII", deprecated = true]; }`

  test('keeps what is written', () => {
    expect(format.print(parse(text), false)).toMatchInlineSnapshot(`
      "syntax = "proto3";
      package shop;

      import "google/type/date.proto";
      import "confluent/meta.proto";

      message Order {
        reserved 9;

        message Line {}

        map<string, Line> lines = 3;
        google.type.Date day = 2;

        oneof by {
          string card = 4;
        }

        bytes total = 1 [
          (confluent.field_meta).tags = "PII",
          deprecated = true
        ];
      }
      enum Kind {
        NONE = 0;
        B = 2;
        A = 1;
      }
      "
    `)
  })

  test('sorts and qualifies with normalize', () => {
    expect(format.print(parse(text), true)).toMatchInlineSnapshot(`
      "syntax = "proto3";
      package shop;

      import "confluent/meta.proto";
      import "google/type/date.proto";

      message Order {
        reserved 9;

        bytes total = 1 [
          (confluent.field_meta) = {
            tags: [
              "PII"
            ]
          },
          deprecated = true
        ];
        .google.type.Date day = 2;

        message Line {}

        map<string, .shop.Order.Line> lines = 3;

        oneof by {
          string card = 4;
        }
      }
      enum Kind {
        NONE = 0;
        A = 1;
        B = 2;
      }
      "
    `)
  })
})

describe('a map entry that is spelled out, as Java sends it', () => {
  const entry = (name: string): string =>
    `message ${name} { option map_entry = true; string key = 1; int32 value = 2; }`
  const spelled = `${P3} message M { repeated .M.AEntry a = 1; ${entry('AEntry')} message N {} }`

  test('is the same schema as the map, but stays as it is', () => {
    expect(identityOf(spelled)).toBe(
      identityOf(`${P3} message M { map<string, int32> a = 1; message N {} }`),
    )
    expect(format.print(parse(spelled), false)).toContain('message AEntry')
    expect(format.print(parse(spelled), true)).toContain('map<string, int32> a = 1;')
  })

  test('keeps its position if the fields have another order', () => {
    const file = parse(
      `${P3} message M { repeated AEntry a = 1; repeated BEntry b = 2; ${entry('BEntry')} ${entry('AEntry')} }`,
    )
    expect(positions(parse(format.print(file, true)))).toEqual(['0 M', '0.0 BEntry', '0.1 AEntry'])
  })
})

describe('the identity', () => {
  const of = (body: string): string =>
    identityOf(`package p; import "custom.proto"; message T {} message M { ${body} }`)

  test.each([
    ['optional T a = 1;', 'optional .p.T a = 0x1;'],
    ['option (unknown) = 0x10;', 'option (unknown) = 16.0;'],
    ['optional T a_b = 1;', 'optional T a_b = 1 [json_name = "aB"];'],
    ['optional T a = 1;', 'optional T a = 1 [(custom.lint) = true];'],
    ['optional float a = 1 [default = 0.10];', 'optional float a = 1 [default = 1e-1];'],
    [
      'optional T a = 1 [lazy = true, deprecated = true];',
      'optional T a = 1 [deprecated = true, lazy = true];',
    ],
    [
      'option (custom.onMessage) = { level: 1 a_bool: t };',
      'option (custom.onMessage).a_bool = true; option (custom.onMessage).level = HIGH;',
    ],
    [
      'option (custom.onMessage) = { limits { key: "a" value: 0 } limits { key: "b" } };',
      'option (custom.onMessage) = { limits: [{ key: "b" }, { key: "a" }] };',
    ],
    ['oneof o { T a = 1; } optional T b = 2;', 'optional T b = 2; oneof o { T a = 1; }'],
  ])('is the same for %s and %s', (one, other) => {
    expect(of(one)).toBe(of(other))
  })

  test('differs for every real change', () => {
    const bodies = [
      'optional int32 a = 1;',
      'optional int32 a = 2;',
      'optional int32 b = 1;',
      'optional int64 a = 1;',
      'repeated int32 a = 1;',
      'oneof o { int32 a = 1; }',
      'optional int32 a = 1; reserved 2;',
      'optional int32 a = 1; extensions 2;',
      ...[
        'default = 0',
        'default = 1',
        'json_name = "b"',
        'deprecated = true',
        '(custom.tags) = "a"',
        '(unknown) = 1',
        '(unknown) = 2',
        '(custom.onField).a_int32 = 0',
        '(custom.onField) = {}',
      ].map((it) => `optional int32 a = 1 [${it}];`),
      'message N {} map<string, T> a = 1;',
      'map<string, T> a = 1; message N {}',
    ]
    expect(new Set(bodies.map(of)).size).toBe(bodies.length)
  })
})

test('an option without a definition survives the descriptor', () => {
  const options = ['(a.b).c = -5', '(d) = "x"', '(e) = 1.5', '(f) = {\n  g: H\n}', 'newer = true']
  const text = `${P3}\n\n${options.map((it) => `option ${it};\n`).join('')}`
  expect(format.print(parse(serialized(parse(text))), false)).toBe(text)
})

test("ignore_extensions leaves Confluent's options and every message", () => {
  const file = parse(`import "custom.proto"; import "confluent/meta.proto";
    message M { optional int32 a = 1 [(custom.lint) = true, (confluent.field_meta).doc = "d"]; extensions 5; }
    extend M { optional group G = 5 {} } message N {}`)
  const text = format.render(file, 'ignore_extensions') ?? ''
  expect(text).toContain('optional int32 a = 1 [(confluent.field_meta).doc = "d"];')
  expect(text).not.toContain('exten')
  expect(positions(parse(text))).toEqual(['0 M', '1 G', '2 N'])
  expect(format.render(file, 'resolved')).toBeNull()
})

test('the field names are those of all outermost messages', () => {
  const file = parse(
    `${P3} message A { int32 a = 1; message I { int32 i = 1; } } message B { oneof o { int32 b = 1; } }`,
  )
  expect(format.fieldNames(file)).toEqual(['a', 'b'])
})
