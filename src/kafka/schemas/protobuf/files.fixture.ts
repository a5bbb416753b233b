/** `.proto` files for the tests: some that were written to be hard, and any number from seeds. */
import { Prng } from '#foundation/base'
import type { Dependency } from '../format.ts'
import { SCALARS } from './scalars.ts'

export const CUSTOM_OPTIONS: Dependency = {
  name: 'custom.proto',
  text: `
    syntax = "proto2";
    package custom;
    import "google/protobuf/any.proto";
    import "google/protobuf/descriptor.proto";
    enum Level { LOW = 0; HIGH = 1; BELOW = -1; }
    message Rule {
      ${[...SCALARS.keys()].map((type, index) => `optional ${type} a_${type} = ${index + 1};`).join('\n')}
      optional Level level = 20;
      repeated sint32 steps = 21 [packed = true];
      map<string, int32> limits = 22;
      repeated Rule rules = 23;
      optional Rule next = 24;
      optional group Window = 25 { optional int32 size = 1; }
      optional google.protobuf.Any any = 26;
      optional string draft = 27 [retention = RETENTION_SOURCE];
      extensions 100 to 199;
    }
    extend Rule { optional string note = 100; }
    ${[
      'File',
      'Message',
      'Field',
      'Oneof',
      'Enum',
      'EnumValue',
      'Service',
      'Method',
      'ExtensionRange',
    ]
      .map((kind) => `extend google.protobuf.${kind}Options { optional Rule on${kind} = 50000; }`)
      .join('\n')}
    extend google.protobuf.FieldOptions {
      repeated string tags = 50001;
      optional bool lint = 50002 [retention = RETENTION_SOURCE];
    }`,
}

/** Each comes after those that it imports. */
export const WRITTEN_FILES: readonly Dependency[] = [
  CUSTOM_OPTIONS,
  {
    name: 'money.proto',
    text: 'syntax = "proto3"; package shop.money; message Money { int64 cents = 1; }',
  },
  { name: 'all.proto', text: 'syntax = "proto3"; import public "money.proto";' },
  {
    name: 'order.proto',
    text: `\uFEFF// An order.\r
      syntax = 'proto3';\r
      import "all.proto"; import "google/protobuf/timestamp.proto"; import "custom.proto";
      option java_package = "com." 'shop'; option optimize_for = CODE_SIZE;
      message Order { /* a } in a comment */
        message Line { money . Money price = 1; Order.Line next = 2; };
        map<string, Line> lines_by_sku = 0x10 [deprecated = true];
        message Note { enum Kind { option allow_alias = true; A = 0; B = -1; C = -1; } }
        oneof payment { string card = 010; .shop.Order.Note note = 3; }
        map<sint64, Note.Kind> _kinds_2x = 4;
        optional string email = 5 [json_name = "e-mail"];
        string _email = 6;
        optional google.protobuf.Timestamp at = 7;
        reserved 20, 30 to 40, 1000 to max; reserved "old";
      }
      message __proto__ { string __proto__ = 1; int32 constructor = 2; Order message = 3; }
      package shop;
      service Orders {
        option (custom.onService).a_bool = true;
        rpc Place (stream Order) returns (.shop.Order) { option idempotency_level = IDEMPOTENT; }
        rpc Watch (Order) returns (stream Order.Line);
      }`,
  },
  {
    name: 'hiding.proto',
    text: 'package hiding.custom; import "custom.proto"; option (.custom.onFile).level = HIGH;',
  },
  {
    name: 'legacy.proto',
    text: String.raw`
      package legacy;
      import "custom.proto";
      message Old {
        option (custom.onMessage) = {
          a_string: "a\"b\\c\n\u00e9😀" a_bytes: '\0\xff'; level: BELOW, steps: [1, -2] steps: 3
          limits { key: "z" value: 0 } limits: [{ key: "" value: 2 }]
          rules <a_float: 0.1> rules { a_double: -inf [custom.note]: "n" }
          window { size: 1 } draft: "d"
          any { [type.googleapis.com/custom.Rule] { a_int32: 1 } }
        };
        required int64 least = 1 [default = -9223372036854775808];
        optional bytes raw = 2 [default = "\001\xfe\"'\n"];
        optional string text = 3 [default = "é\t\U0001F600"];
        optional .custom.Level level = 4 [default = HIGH, (.custom.lint) = true];
        message Before {}
        repeated group Item = 5 { optional group Part = 1 {} }
        extend Old { optional group Extra = 100 { optional int32 a = 1; } }
        message After {}
        oneof choice { group Left = 6 {} int32 right = 7; }
        extensions 100 to 199, 300 [(.custom.onExtensionRange).a_uint64 = 18446744073709551615];
        extensions 400 to max;
      }
      extend Old { repeated group Outer = 101 {} optional int32 count = 102 [default = 0x7f]; }
      message Last {}
      enum Sparse { reserved -5 to -3, 9 to max; reserved "GONE"; TWO = 2; ONE = 1; }`,
  },
  {
    name: 'modern.proto',
    text: `
      edition = "2024";
      package modern;
      import "google/protobuf/go_features.proto"; import "google/protobuf/descriptor.proto";
      import option "custom.proto";
      option features.(pb.go).api_level = API_OPAQUE;
      option features.field_presence = IMPLICIT;
      option (custom.onFile).level = HIGH;
      local message Hidden {
        export enum Kind { option features.enum_type = CLOSED; reserved GONE; KIND_ONE = 1; }
        map<string, string> labels = 1 [features.utf8_validation = NONE];
        Kind kind = 2 [features.field_presence = EXPLICIT];
        reserved old, older;
      }
      message Note { int32 size = 1 [features.field_presence = EXPLICIT]; }
      extend google.protobuf.MessageOptions { Note note = 60000; }
      export message Noted { option (note).size = 0; }`,
  },
]

const INTEGERS = ['0', '1', '017', '0x7F', '2147483647']
const FLOATS = [
  '0',
  '1',
  '-1.5',
  '.25',
  '1e10',
  '0.1',
  '1.5e-7',
  '123456789',
  '3.14159265358979',
  '1e30',
  'inf',
  '-inf',
  'nan',
]
const STRINGS = ['""', '"a b"', "'\"'", String.raw`"\x41\101\n\\"`, '"é" "😀"']
const TYPE_NAMES = ['A', 'B', 'Cc', 'D_d']
const WELL_KNOWN = {
  duration: ['Duration'],
  timestamp: ['Timestamp'],
  struct: ['Struct', 'Value', 'ListValue'],
  wrappers: ['StringValue', 'UInt64Value', 'FloatValue', 'BytesValue'],
  field_mask: ['FieldMask'],
  any: ['Any'],
}
const KEY_TYPES = [...SCALARS.keys()].filter((it) => !['float', 'double', 'bytes'].includes(it))

/** A valid file in a package of its own. It imports {@link CUSTOM_OPTIONS}, and hides outer names with inner ones. */
export function randomFile(seed: number): Dependency {
  return { name: `seed${seed}.proto`, text: new FileMaker(seed).file() }
}

class FileMaker {
  readonly #random: Prng
  readonly #package: string
  readonly #syntax: string
  readonly #isProto2: boolean
  readonly #isEdition: boolean
  /** Whether a field has presence unless it says otherwise. */
  readonly #isExplicit: boolean
  /** The full names of the types so far. */
  readonly #types = ['custom.Rule']
  #count = 0

  constructor(seed: number) {
    this.#random = new Prng(seed)
    this.#package = `made.seed${seed}`
    this.#syntax = this.#random.pick(['proto2', 'proto2', 'proto3', 'proto3', '2023', '2024'])
    this.#isProto2 = this.#syntax === 'proto2'
    this.#isEdition = !this.#syntax.startsWith('proto')
    this.#isExplicit = this.#isProto2 || (this.#isEdition && this.#random.chance(0.7))
  }

  file(): string {
    const names = this.#someNames()
    const [known, types] = this.#random.pick(Object.entries(WELL_KNOWN))
    this.#types.push(...types.map((it) => `google.protobuf.${it}`))
    return [
      `${this.#isEdition ? 'edition' : 'syntax'} = "${this.#syntax}"; package ${this.#package};`,
      `import "google/protobuf/${known}.proto"; import "custom.proto";`,
      ...this.#fileFeatures().map((it) => `option ${it};`),
      this.#optionLine('File'),
      ...names.map((name) => this.#type(name, this.#package, names, 1)),
    ].join('\n')
  }

  #fileFeatures(): string[] {
    const features = this.#someFeatures([
      'repeated_field_encoding = EXPANDED',
      'message_encoding = DELIMITED',
      'utf8_validation = NONE',
      ...(this.#isExplicit ? ['enum_type = CLOSED'] : []),
    ])
    if (this.#isEdition && !this.#isExplicit) features.push('features.field_presence = IMPLICIT')
    if (this.#syntax === '2024') {
      features.push(
        'features.enforce_naming_style = STYLE_LEGACY',
        'features.default_symbol_visibility = EXPORT_ALL',
      )
    }
    return features
  }

  #someFeatures(all: readonly string[]): string[] {
    return all
      .filter(() => this.#isEdition && this.#random.chance(0.3))
      .map((it) => `features.${it}`)
  }

  #someNames(): string[] {
    return TYPE_NAMES.filter(() => this.#random.chance(0.5))
  }

  #several(most: number, make: () => string): string[] {
    return Array.from({ length: this.#random.int(1, most) }, make)
  }

  #type(name: string, scope: string, visible: string[], depth: number): string {
    this.#types.push(`${scope}.${name}`)
    if (this.#random.chance(0.75))
      return `message ${name} ${this.#body(`${scope}.${name}`, visible, depth)}`
    const values = this.#several(
      3,
      () => `V${++this.#count} = ${this.#number()}${this.#bracketed('EnumValue')};`,
    )
    return `enum ${name} { ${this.#optionLine('Enum')} V${++this.#count} = 0; ${values.join(' ')} }`
  }

  /** Unique in the file, and in no order. */
  #number(): number {
    return (++this.#count * 7919) % 18_973
  }

  #body(scope: string, outer: string[], depth: number): string {
    const random = this.#random
    const names = depth < 3 ? this.#someNames() : []
    const visible = [...outer, ...names]
    const statements = [
      ...names.map((name) => this.#type(name, scope, visible, depth + 1)),
      ...this.#several(5, () => this.#member(scope, visible, depth)),
      this.#optionLine('Message'),
      random.chance(0.2)
        ? `reserved ${this.#number()}, 20000 to 20005; reserved ${this.#isEdition ? 'gone' : '"gone"'};`
        : '',
    ]
    if (this.#syntax !== 'proto3' && random.chance(0.3)) {
      statements.push(
        'extensions 30000 to max;',
        `extend .${scope} { ${this.#isProto2 ? 'optional' : ''} ${this.#field(visible, 30_000)} }`,
      )
    }
    const shuffled = statements.map((it) => [random.float(), it] as const).sort(([a], [b]) => a - b)
    return `{\n${shuffled.map(([, it]) => it).join('\n')}\n}`
  }

  #member(scope: string, visible: string[], depth: number): string {
    const random = this.#random
    const label = random.pick([
      this.#isEdition ? '' : 'optional',
      'repeated',
      this.#isProto2 ? 'required' : '',
    ])
    const name = `${random.pick(['f', 'some_field_', 'camelCase', '_x'])}${++this.#count}`
    if (random.chance(0.2)) {
      const value = random.chance(0.5) ? 'bytes' : this.#typeName(visible)
      return `map<${random.pick(KEY_TYPES)}, ${value}> ${name} = ${this.#number()}${this.#bracketed('Field')};`
    }
    if (random.chance(0.15)) {
      const fields = this.#several(3, () => this.#field(visible, this.#number()))
      return `oneof ${name} { ${this.#optionLine('Oneof')} ${fields.join(' ')} }`
    }
    if (this.#isProto2 && depth < 3 && random.chance(0.1)) {
      return `${label} group G${name} = ${this.#number()} ${this.#body(`${scope}.G${name}`, visible, depth + 1)}`
    }
    return `${label} ${this.#field(visible, this.#number(), label)}`
  }

  #typeName(visible: string[]): string {
    const random = this.#random
    if (random.chance(0.5)) return random.pick(visible)
    const name = random.pick(this.#types)
    return random.pick([name, `.${name}`, name.replace(/^made\./, '')])
  }

  /** @param label missing in a oneof and for an extension */
  #field(visible: string[], number: number, label?: string): string {
    const random = this.#random
    const isScalar = random.chance(0.6)
    const type = isScalar ? random.pick([...SCALARS.keys()]) : this.#typeName(visible)
    const name = `field_${++this.#count}`
    const more = random.chance(0.1)
      ? [`(custom.tags) = "b"`, '(custom.lint) = true', '(custom.tags) = "a"']
      : []
    const presence = random.pick(['EXPLICIT', 'LEGACY_REQUIRED', ...(isScalar ? ['IMPLICIT'] : [])])
    if (this.#isExplicit && isScalar && label !== 'repeated' && random.chance(0.5))
      more.push(`default = ${this.#value(type)}`)
    else if (label === '') more.push(...this.#someFeatures([`field_presence = ${presence}`]))
    if (label === 'repeated' && isScalar && type !== 'string' && type !== 'bytes') {
      more.push(
        ...this.#someFeatures([`repeated_field_encoding = ${random.pick(['PACKED', 'EXPANDED'])}`]),
      )
      if (!this.#isEdition && random.chance(0.3)) more.push(`packed = ${this.#value('bool')}`)
    }
    if (number < 30_000 && random.chance(0.1))
      more.push(`json_name = "${random.pick(['j', 'field'])}${this.#count}"`)
    return `${type} ${name} = ${number}${this.#bracketed('Field', more)};`
  }

  #value(type: string): string {
    const random = this.#random
    if (type === 'bool') return random.pick(['true', 'false'])
    if (type === 'float' || type === 'double') return random.pick(FLOATS)
    const range = SCALARS.get(type)?.range
    return random.pick(range ? [...INTEGERS, ...range.map(String)] : STRINGS)
  }

  #options(kind: string): string[] {
    const random = this.#random
    if (random.chance(0.8)) return []
    const types = [...SCALARS.keys()].filter(() => random.chance(0.2))
    const options = random.chance(0.5)
      ? types.map((it) => `(custom.on${kind}).next.a_${it} = ${this.#value(it)}`)
      : [`(custom.on${kind}) = { ${types.map((it) => `a_${it}: ${this.#value(it)}`).join(' ')} }`]
    return kind === 'Oneof' ? options : [...options, `deprecated = ${this.#value('bool')}`]
  }

  #optionLine(kind: string): string {
    return this.#options(kind)
      .map((it) => `option ${it};`)
      .join(' ')
  }

  #bracketed(kind: string, more: string[] = []): string {
    const options = [...this.#options(kind), ...more]
    return options.length === 0 ? '' : ` [${options.join(', ')}]`
  }
}
