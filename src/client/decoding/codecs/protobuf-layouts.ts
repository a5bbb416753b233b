/**
 * Computes the field layout of each Protobuf message type once, and caches it for the reader and
 * the writer. Does no I/O.
 */
import type { WireType } from '@bufbuild/protobuf/wire'
import {
  canBePacked,
  defaultJsonName,
  effectiveLabel,
  hasPresence,
  isClosed,
  isMapEntry,
  isPacked,
  messageOf,
  placeOf,
  scalarNameOf,
  SCALARS,
  verifiesUtf8,
  wireTypeOf,
} from '#kafka/schemas/protobuf'
import type {
  Enum,
  Field,
  Loaded,
  Message,
  Oneof,
  ScalarName,
  Scope,
} from '#kafka/schemas/protobuf'

/** How deep messages may lie within each other, as in Protobuf's own libraries. Map entries do not count. */
export const DEPTH_MAX = 100

export const VALUE = 'google.protobuf.Value'
export const NULL_VALUE = 'google.protobuf.NullValue'

/** A field of a message, or an extension of it. */
export interface MessageField {
  readonly number: number
  /** As `consume` shows it. */
  readonly name: string
  /** In Protobuf's JSON mapping. */
  readonly jsonName: string
  readonly message: Message | undefined
  readonly enumType: Enum | undefined
  /** An enum is an `int32`. It means nothing for a message. */
  readonly scalar: ScalarName
  readonly wireType: WireType
  readonly oneof: Oneof | undefined
  readonly isRepeated: boolean
  readonly isMap: boolean
  readonly isRequired: boolean
  readonly hasPresence: boolean
  readonly canBePacked: boolean
  readonly isPacked: boolean
  readonly isClosedEnum: boolean
  readonly verifiesUtf8: boolean
}

export interface Layout {
  readonly message: Message
  readonly fullName: string
  /** The fields in the schema's order, and then the extensions. */
  readonly members: readonly MessageField[]
  readonly byNumber: ReadonlyMap<number, MessageField>
  /** By the name that is shown, and by the one in the schema. */
  readonly byName: ReadonlyMap<string, MessageField>
  readonly byJsonName: ReadonlyMap<string, MessageField>
}

export class Layouts {
  readonly #loaded: Loaded
  readonly #extensions: ReadonlyMap<unknown, Field[]>
  readonly #known = new Map<Message, Layout>()

  constructor(loaded: Loaded) {
    this.#loaded = loaded
    const files = [...loaded.imported, loaded.file]
    const extensions = files.flatMap((it) => extensionsIn(it).sort((a, b) => a.line - b.line))
    this.#extensions = Map.groupBy(extensions.filter(hasKnownType), (it) => it.extendee?.target)
  }

  /** Throws if the type of a field is unknown. */
  of(message: Message): Layout {
    let layout = this.#known.get(message)
    if (layout === undefined) {
      layout = layoutOf(message, [...message.fields, ...(this.#extensions.get(message) ?? [])])
      this.#known.set(message, layout)
    }
    return layout
  }

  /** The message that the URL of an `Any` names, if the schema, a reference or a well-known file has it. */
  ofTypeUrl(url: string): Layout | undefined {
    const name = url.slice(url.lastIndexOf('/') + 1)
    const { file, library } = this.#loaded
    const found = [file, ...library.all()].find((it) => it.declared.has(name))?.declared.get(name)
    return found?.kind === 'message' ? this.of(found) : undefined
  }
}

function extensionsIn({ extensions, messages }: Scope): Field[] {
  return [...extensions, ...messages.flatMap(extensionsIn)]
}

function hasKnownType({ type }: Field): boolean {
  return type.target !== undefined || SCALARS.has(type.name)
}

function layoutOf(message: Message, fields: readonly Field[]): Layout {
  const { fullName } = placeOf(message)
  const byName = new Map<string, MessageField>()
  const members = fields.map((field) => {
    if (!hasKnownType(field)) {
      throw new Error(`the type ${field.type.name} of ${fullName}.${field.name} is unknown`)
    }
    const member = memberOf(field, shownName(field, fullName))
    if (!field.extendee) byName.set(field.name, member)
    return member
  })
  for (const member of members) byName.set(member.name, member)
  return {
    message,
    fullName,
    members,
    byName,
    byNumber: new Map(members.map((it) => [it.number, it])),
    byJsonName: new Map(members.map((it) => [it.jsonName, it])),
  }
}

/** Scripts rely on these names, which are those of protobufjs. */
function shownName(field: Field, owner: string): string {
  if (owner === VALUE) return defaultJsonName(field.name)
  const group = field.isGroup ? messageOf(field)?.name : undefined
  const name = group?.replace(/^./, (it) => it.toLowerCase()) ?? field.name
  return field.extendee ? `.${placeOf(field).fullName.slice(0, -name.length)}${name}` : name
}

function memberOf(field: Field, name: string): MessageField {
  const message = messageOf(field)
  const enumType = field.type.target?.kind === 'enum' ? field.type.target : undefined
  const isRepeated = field.label === 'repeated'
  return {
    number: field.number,
    name,
    jsonName: field.extendee
      ? `[${placeOf(field).fullName}]`
      : (field.jsonName ?? defaultJsonName(field.name)),
    message,
    enumType,
    scalar: scalarNameOf(field),
    wireType: wireTypeOf(field),
    oneof: field.oneof,
    isRepeated,
    isMap: isRepeated && message !== undefined && isMapEntry(message),
    isRequired: effectiveLabel(field) === 'required',
    hasPresence: hasPresence(field),
    canBePacked: canBePacked(field),
    isPacked: isPacked(field),
    isClosedEnum: enumType !== undefined && isClosed(enumType),
    verifiesUtf8: verifiesUtf8(field),
  }
}
