/** Builds the `FileDescriptorProto` that protoc would. */
import { create, fromBinary, toBinary } from '@bufbuild/protobuf'
import type { DescMessage, MessageInitShape, MessageShape } from '@bufbuild/protobuf'
import * as wkt from '@bufbuild/protobuf/wkt'
import { encodeValues } from './option-bytes.ts'
import { literalText } from './print-options.ts'
import { literalOf, SCALARS } from './scalars.ts'
import { escapeBytes, textOf } from './strings.ts'
import { defaultJsonName, placeOf } from './tree.ts'
import type * as Tree from './tree.ts'
import { toUninterpreted } from './uninterpreted.ts'

const { FieldDescriptorProto_Label: Label, FieldDescriptorProto_Type: Type } = wkt
const LABELS = {
  '': Label.OPTIONAL,
  optional: Label.OPTIONAL,
  required: Label.REQUIRED,
  repeated: Label.REPEATED,
}
const SYNTAXES = {
  proto2: {},
  proto3: { syntax: 'proto3' },
  2023: { syntax: 'editions', edition: wkt.Edition.EDITION_2023 },
  2024: { syntax: 'editions', edition: wkt.Edition.EDITION_2024 },
}
const VISIBILITIES = {
  '': {},
  export: { visibility: wkt.SymbolVisibility.VISIBILITY_EXPORT },
  local: { visibility: wkt.SymbolVisibility.VISIBILITY_LOCAL },
}
/** A registry does not know the name of a file. Confluent's server gives this one, and clients replace it. */
const FILE_NAME = 'default'

export function writeDescriptor(file: Tree.File): Uint8Array {
  const imports = file.imports.filter((it) => it.modifier !== 'option')
  const positionsOf = (modifier: string): number[] =>
    imports.flatMap((it, index) => (it.modifier === modifier ? [index] : []))
  const proto = create(wkt.FileDescriptorProtoSchema, {
    name: FILE_NAME,
    ...(file.package !== '' && { package: file.package }),
    ...SYNTAXES[file.syntax],
    dependency: [...imports.map((it) => it.name), ...file.impliedImports],
    optionDependency: file.imports.filter((it) => it.modifier === 'option').map((it) => it.name),
    publicDependency: positionsOf('public'),
    weakDependency: positionsOf('weak'),
    messageType: file.messages.map((it) => messageProto(it, file)),
    enumType: file.enums.map(enumProto),
    extension: file.extensions.map((it) => fieldProto(it, file)),
    service: file.services.map(serviceProto),
    options: optionsProto(wkt.FileOptionsSchema, file),
  })
  return toBinary(wkt.FileDescriptorProtoSchema, proto)
}

function optionsProto<Schema extends DescMessage>(
  schema: Schema,
  { options: { values, unknown = [] } }: { options: Tree.Options },
): MessageShape<Schema> | undefined {
  if (values === undefined || values.size + unknown.length === 0) return undefined
  const uninterpretedOption = unknown.map(toUninterpreted)
  return Object.assign(fromBinary(schema, encodeValues(values)), { uninterpretedOption })
}

function fullName({ target }: Tree.TypeUse): string {
  return target ? `.${placeOf(target).fullName}` : ''
}

function messageProto(message: Tree.Message, file: Tree.File): wkt.DescriptorProto {
  const oneofDecl = message.oneofs.map((it) => ({
    name: it.name,
    options: optionsProto(wkt.OneofOptionsSchema, it),
  }))
  const positions = new Map(message.oneofs.map((it, index) => [it, index]))
  const taken = new Set([...message.fields, ...message.oneofs].map((it) => it.name))
  const field = message.fields.map((it) => {
    const proto = fieldProto(it, file)
    if (it.oneof) proto.oneofIndex = positions.get(it.oneof) ?? 0
    else if (proto.proto3Optional) {
      proto.oneofIndex =
        oneofDecl.push({ name: syntheticName(it.name, taken), options: undefined }) - 1
    }
    return proto
  })
  return create(wkt.DescriptorProtoSchema, {
    name: message.name,
    ...VISIBILITIES[message.visibility],
    field,
    oneofDecl,
    nestedType: message.messages.map((it) => messageProto(it, file)),
    enumType: message.enums.map(enumProto),
    extension: message.extensions.map((it) => fieldProto(it, file)),
    extensionRange: message.extensionRanges.map((it) => ({
      ...openRange(it),
      options: optionsProto(wkt.ExtensionRangeOptionsSchema, it),
    })),
    reservedRange: message.reservedRanges.map(openRange),
    reservedName: message.reservedNames,
    options: optionsProto(wkt.MessageOptionsSchema, message),
  })
}

function openRange({ first, last }: Tree.Range): { start: number; end: number } {
  return { start: first, end: Math.min(last + 1, 2 ** 31 - 1) }
}

/** The name of the oneof that protoc adds for an `optional` field of proto3. */
function syntheticName(fieldName: string, taken: Set<string>): string {
  let name = fieldName.startsWith('_') ? fieldName : `_${fieldName}`
  while (taken.has(name)) name = `X${name}`
  taken.add(name)
  return name
}

function fieldProto(field: Tree.Field, file: Tree.File): wkt.FieldDescriptorProto {
  const { type, extendee } = field
  const named = field.isGroup ? Type.GROUP : type.target?.kind === 'enum' ? Type.ENUM : Type.MESSAGE
  const defaultValue = defaultText(field)
  return create(wkt.FieldDescriptorProtoSchema, {
    name: field.name,
    number: field.number,
    label: LABELS[field.label],
    // oxlint-disable-next-line typescript/no-unsafe-enum-assignment -- `code` is this enum's number
    type: SCALARS.get(type.name)?.code ?? named,
    jsonName: field.jsonName ?? defaultJsonName(field.name),
    options: optionsProto(wkt.FieldOptionsSchema, field),
    ...(type.target && { typeName: fullName(type) }),
    ...(extendee && { extendee: fullName(extendee) }),
    ...(defaultValue !== undefined && { defaultValue }),
    ...(file.syntax === 'proto3' && field.label === 'optional' && { proto3Optional: true }),
  })
}

function defaultText(field: Tree.Field): string | undefined {
  const value = field.defaultValue
  if (value === undefined || field.default === undefined) return undefined
  if (typeof value === 'object')
    return field.type.name === 'bytes' ? escapeBytes(value) : textOf(value)
  return literalText(field.type.target ? field.default : literalOf(field, value))
}

function enumProto(type: Tree.Enum): MessageInitShape<typeof wkt.EnumDescriptorProtoSchema> {
  return {
    name: type.name,
    ...VISIBILITIES[type.visibility],
    value: type.values.map((it) => ({
      name: it.name,
      number: it.number,
      options: optionsProto(wkt.EnumValueOptionsSchema, it),
    })),
    reservedRange: type.reservedRanges.map((it) => ({ start: it.first, end: it.last })),
    reservedName: type.reservedNames,
    options: optionsProto(wkt.EnumOptionsSchema, type),
  }
}

function serviceProto(
  service: Tree.Service,
): MessageInitShape<typeof wkt.ServiceDescriptorProtoSchema> {
  return {
    name: service.name,
    method: service.methods.map((it) => ({
      name: it.name,
      inputType: fullName(it.input),
      outputType: fullName(it.output),
      ...(it.input.isStream && { clientStreaming: true }),
      ...(it.output.isStream && { serverStreaming: true }),
      options: optionsProto(wkt.MethodOptionsSchema, it),
    })),
    options: optionsProto(wkt.ServiceOptionsSchema, service),
  }
}
