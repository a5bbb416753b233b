/** Reads a `FileDescriptorProto`. What it returns can be printed as text. */
import { fromBinary, toBinary } from '@bufbuild/protobuf'
import type { DescMessage, MessageShape } from '@bufbuild/protobuf'
import { base64Decode } from '@bufbuild/protobuf/wire'
import * as wkt from '@bufbuild/protobuf/wkt'
import { InvalidSchema, NESTING_MAX } from '../format.ts'
import { SCALARS, word } from './scalars.ts'
import { bytesOf, unescape } from './strings.ts'
import { defaultJsonName, editionNamed, isEdition, NAME_LENGTH_MAX, refuse } from './tree.ts'
import type * as Tree from './tree.ts'
import { fromUninterpreted } from './uninterpreted.ts'

type Syntax = Tree.File['syntax']

const NOWHERE = { line: 0 }
const NAME = /^[A-Za-z_]\w*$/
const DOTTED_NAME = /^[A-Za-z_]\w*(\.[A-Za-z_]\w*)*$/
/** These two begin a statement, so in text they must not look like a keyword. */
const VALUE_NAME = /^(?!(option|reserved)$)[A-Za-z_]\w*$/
const TYPE_NAME =
  /^(?!(message|enum|oneof|group|option|reserved|extend|extensions|optional|required|repeated|stream)\b)\.?[A-Za-z_]\w*(\.[A-Za-z_]\w*)*$/
const SCALAR_NAMES = new Map([...SCALARS].map(([name, { code }]) => [code, name]))
/** The file, a map entry, its field and the options of that lie around and within the messages. */
const LEVELS_BESIDE_MESSAGES = 10

export function decodeDescriptor(base64: string): wkt.FileDescriptorProto {
  try {
    return fromBinary(wkt.FileDescriptorProtoSchema, base64Decode(base64), {
      recursionLimit: NESTING_MAX + LEVELS_BESIDE_MESSAGES,
    })
  } catch (error) {
    // The library has no class for its errors.
    const { message } = error as Error
    if (message.includes('recursion')) refuseNesting()
    throw new InvalidSchema(`it is neither .proto text nor a descriptor in base64 (${message})`)
  }
}

export function readDescriptor(name: string, proto: wkt.FileDescriptorProto): Tree.File {
  const syntax = syntaxOf(proto)
  const [publics, weaks] = [new Set(proto.publicDependency), new Set(proto.weakDependency)]
  return {
    name,
    syntax,
    package: proto.package && checked(proto.package, DOTTED_NAME),
    imports: [
      ...proto.dependency.map((name, index): Tree.Import => ({
        line: 0,
        name,
        modifier: publics.has(index) ? 'public' : weaks.has(index) ? 'weak' : '',
      })),
      ...proto.optionDependency.map((name): Tree.Import => ({ line: 0, name, modifier: 'option' })),
    ],
    options: optionsOf(wkt.FileOptionsSchema, proto.options),
    messages: proto.messageType.map((it) => readMessage(it, syntax, 1)),
    enums: proto.enumType.map((it) => readEnum(it, syntax)),
    extensions: proto.extension.map((it) => readExtension(it, syntax)),
    services: proto.service.map(readService),
    declared: new Map(),
    impliedImports: new Set(),
  }
}

function syntaxOf({ syntax, edition }: wkt.FileDescriptorProto): Syntax {
  if (syntax === '') return 'proto2'
  if (syntax === 'proto2' || syntax === 'proto3') return syntax
  if (syntax !== 'editions') {
    refuse(NOWHERE, `the syntax is "${syntax.slice(0, 40)}": allowed are "proto2" and "proto3"`)
  }
  return editionNamed(wkt.Edition[edition]?.replace('EDITION_', '') ?? String(edition), NOWHERE)
}

function visibilityOf({ visibility }: { visibility: wkt.SymbolVisibility }): Tree.Visibility {
  if (visibility === wkt.SymbolVisibility.VISIBILITY_EXPORT) return 'export'
  return visibility === wkt.SymbolVisibility.VISIBILITY_LOCAL ? 'local' : ''
}

/** An edition writes them without quotes. */
function reservedNamesOf({ reservedName }: { reservedName: string[] }, syntax: Syntax): string[] {
  return isEdition({ syntax }) ? reservedName.map((it) => checked(it, NAME)) : reservedName
}

function refuseNesting(): never {
  return refuse(NOWHERE, `messages are nested over ${NESTING_MAX} levels deep`)
}

function checked(name: string, pattern: RegExp): string {
  if (name.length <= NAME_LENGTH_MAX && pattern.test(name)) return name
  return refuse(
    NOWHERE,
    `the descriptor holds ${JSON.stringify(name.slice(0, 40))} in the place of a name or number`,
  )
}

function optionsOf<Schema extends DescMessage>(
  schema: Schema,
  options: (MessageShape<Schema> & { uninterpretedOption: wkt.UninterpretedOption[] }) | undefined,
): Tree.Options {
  if (options === undefined) return { written: [] }
  return {
    written: options.uninterpretedOption.map(fromUninterpreted),
    bytes: toBinary(schema, options),
  }
}

function element<Schema extends DescMessage>(
  proto: { name: string; options?: Parameters<typeof optionsOf<Schema>>[1] },
  schema: Schema,
): Tree.Element {
  return { line: 0, name: checked(proto.name, NAME), options: optionsOf(schema, proto.options) }
}

function readMessage(proto: wkt.DescriptorProto, syntax: Syntax, depth: number): Tree.Message {
  if (depth > NESTING_MAX + (proto.options?.mapEntry ? 1 : 0)) refuseNesting()
  const oneofs = proto.oneofDecl.map((it) => element(it, wkt.OneofOptionsSchema))
  // protoc gives each `optional` field of proto3 a oneof of its own, which nobody has written.
  const synthetic = new Set<Tree.Oneof>()
  const fields = proto.field.map((field) => {
    if (!Object.hasOwn(field, 'oneofIndex')) return readField(field, syntax)
    const oneof = oneofs[field.oneofIndex]
    if (oneof === undefined) refuse(NOWHERE, `the oneof of ${checked(field.name, NAME)} is missing`)
    if (field.proto3Optional) synthetic.add(oneof)
    return readField(field, syntax, field.proto3Optional ? undefined : oneof)
  })
  for (const { oneof } of fields) if (oneof) synthetic.delete(oneof)
  return {
    ...element(proto, wkt.MessageOptionsSchema),
    kind: 'message',
    visibility: visibilityOf(proto),
    isSpelledOut: false,
    fields,
    oneofs: oneofs.filter((it) => !synthetic.has(it)),
    messages: proto.nestedType.map((it) => readMessage(it, syntax, depth + 1)),
    enums: proto.enumType.map((it) => readEnum(it, syntax)),
    extensions: proto.extension.map((it) => readExtension(it, syntax)),
    extensionRanges: proto.extensionRange.map(({ start, end, options }) => ({
      line: 0,
      first: start,
      last: end - 1,
      options: optionsOf(wkt.ExtensionRangeOptionsSchema, options),
    })),
    reservedRanges: proto.reservedRange.map((it) => ({
      line: 0,
      first: it.start,
      last: it.end - 1,
    })),
    reservedNames: reservedNamesOf(proto, syntax),
  }
}

function readExtension(proto: wkt.FieldDescriptorProto, syntax: Syntax): Tree.Field {
  return { ...readField(proto, syntax), extendee: { name: checked(proto.extendee, TYPE_NAME) } }
}

function readField(
  proto: wkt.FieldDescriptorProto,
  syntax: Syntax,
  oneof?: Tree.Oneof,
): Tree.Field {
  const scalar = Object.hasOwn(proto, 'type') ? SCALAR_NAMES.get(proto.type) : undefined
  const typeName = scalar ?? checked(proto.typeName, TYPE_NAME)
  const hasJsonName =
    Object.hasOwn(proto, 'jsonName') && proto.jsonName !== defaultJsonName(proto.name)
  return {
    ...element(proto, wkt.FieldOptionsSchema),
    kind: 'field',
    number: proto.number,
    label: oneof ? '' : labelOf(proto, syntax),
    type: { name: typeName },
    isGroup: proto.type === wkt.FieldDescriptorProto_Type.GROUP,
    oneof,
    extendee: undefined,
    jsonName: hasJsonName ? proto.jsonName : undefined,
    default: Object.hasOwn(proto, 'defaultValue') ? defaultOf(proto, typeName) : undefined,
  }
}

function labelOf({ label, proto3Optional }: wkt.FieldDescriptorProto, syntax: Syntax): Tree.Label {
  if (label === wkt.FieldDescriptorProto_Label.REPEATED) return 'repeated'
  if (label === wkt.FieldDescriptorProto_Label.REQUIRED) return 'required'
  return syntax === 'proto2' || proto3Optional ? 'optional' : ''
}

function defaultOf({ name, defaultValue }: wkt.FieldDescriptorProto, type: string): Tree.Literal {
  if (type === 'string') return { kind: 'string', bytes: bytesOf(defaultValue) }
  if (type !== 'bytes') return word(checked(defaultValue, /^-?[\w.]+([+-]\d+)?$/))
  const bytes = unescape(defaultValue)
  return bytes
    ? { kind: 'string', bytes }
    : refuse(NOWHERE, `the default of ${name} has an unknown escape`)
}

function readEnum(proto: wkt.EnumDescriptorProto, syntax: Syntax): Tree.Enum {
  return {
    ...element(proto, wkt.EnumOptionsSchema),
    kind: 'enum',
    visibility: visibilityOf(proto),
    values: proto.value.map((it) => ({
      ...element(it, wkt.EnumValueOptionsSchema),
      name: checked(it.name, VALUE_NAME),
      number: it.number,
    })),
    // Unlike that of a message, the range of an enum includes its end.
    reservedRanges: proto.reservedRange.map((it) => ({ line: 0, first: it.start, last: it.end })),
    reservedNames: reservedNamesOf(proto, syntax),
  }
}

function readService(proto: wkt.ServiceDescriptorProto): Tree.Service {
  return {
    ...element(proto, wkt.ServiceOptionsSchema),
    methods: proto.method.map((it) => ({
      ...element(it, wkt.MethodOptionsSchema),
      input: { name: checked(it.inputType, TYPE_NAME), isStream: it.clientStreaming },
      output: { name: checked(it.outputType, TYPE_NAME), isStream: it.serverStreaming },
    })),
  }
}
