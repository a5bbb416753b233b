/** Composite types: arrays, structs, nullable values, and struct fields with versions and tags. */
import { assert } from '#foundation/base'
import { compileStruct } from './compile.ts'
import type { BoundField, TagSection } from './compile.ts'
import { notNull, writeLength } from './primitives.ts'
import type { Reader } from './reader.ts'
import type {
  Codec,
  Context,
  DecodedShape,
  DraftShape,
  Field,
  FieldOptions,
  Shape,
  StepwiseCodec,
  Type,
} from './types.ts'
import { Writer } from './writer.ts'

/** Shared by all messages that leave an array out, and frozen for that reason. */
const NO_ELEMENTS: readonly unknown[] = Object.freeze([])

/** A struct gets code of its own after this many uses. Rare ones thus cost no time or memory. */
export const USES_BEFORE_COMPILING = 200

/** Enough for a list of replicas, of which Metadata has three for each partition. */
const NUMBERS_PER_STEP = 16

/** Allows null from version `since` on. */
export function nullable<T, D>(type: Type<T, D>, since = 0): Type<T | null, D | null> {
  return { ...type, nullableSince: since }
}

function contextOf(type: Type, version: number, flexible: boolean): Context {
  return {
    version,
    flexible,
    nullable: type.nullableSince !== undefined && version >= type.nullableSince,
  }
}

export function array<T, D>(element: Type<T, D>): Type<T[], readonly D[]>
export function array<S extends Shape>(shape: S): Type<DecodedShape<S>[], readonly DraftShape<S>[]>
export function array(of: Type | Shape): Type {
  const element: Type = isType(of) ? of : struct(of)
  return {
    kind: 'array',
    initial: NO_ELEMENTS,
    element,
    codec: (context) => arrayCodec(element, context),
  }
}

function isType(of: Type | Shape): of is Type {
  return typeof (of as Type).codec === 'function'
}

function arrayCodec(element: Type, { version, flexible, nullable }: Context): Codec {
  const inner = element.codec(contextOf(element, version, flexible))
  const stepwise = inner.inSteps

  /** A negative length means null. */
  function readLength(reader: Reader): number {
    const length = reader.arrayLength(flexible, inner.sizeMin)
    if (length < 0 && !nullable) notNull(null, 'array')
    return length
  }

  /** Writes the array's length and returns its elements. */
  function writeHead(writer: Writer, value: unknown): readonly unknown[] {
    assert(value !== null || nullable, 'Cannot write a null array in this version')
    const values = value as readonly unknown[] | null
    writeLength(writer, values === null ? -1 : values.length, flexible, true)
    return values ?? NO_ELEMENTS
  }

  return {
    sizeMin: flexible ? 1 : 4,
    read(reader) {
      const length = readLength(reader)
      if (length < 0) return null
      // The first push would make room for 17 elements.
      if (length === 1) return [inner.read(reader)]
      const values: unknown[] = []
      for (let i = 0; i < length; i++) values.push(inner.read(reader))
      return values
    },
    write(writer, value) {
      // An iterator would be allocated, because this code sees arrays of every kind.
      const values = writeHead(writer, value)
      for (let i = 0; i < values.length; i++) inner.write(writer, values[i])
    },
    inSteps: {
      isOneStep: (value) =>
        element.kind === 'int32' && Array.isArray(value) && value.length <= NUMBERS_PER_STEP,
      *read(reader) {
        const length = readLength(reader)
        if (length < 0) return null
        const values: unknown[] = []
        for (let i = 0; i < length; i++) {
          values.push(stepwise === undefined ? inner.read(reader) : yield* stepwise.read(reader))
          yield
        }
        return values
      },
      *write(writer, value) {
        for (const item of writeHead(writer, value)) {
          if (stepwise === undefined || stepwise.isOneStep(item)) inner.write(writer, item)
          else yield* stepwise.write(writer, item)
          yield
        }
      },
    },
  }
}

/** A struct of named fields in wire order. */
export function struct<S extends Shape>(fields: S): Type<DecodedShape<S>, DraftShape<S>> {
  return { kind: 'struct', initial: null, fields, codec: (context) => structCodec(fields, context) }
}

/** Declares a field with a version range, a default or a tag. Drafts may leave it out. */
export function field<T, D>(type: Type<T, D>, options: FieldOptions<D> = {}): Field<T, D> {
  return { type, options }
}

interface BoundTag extends BoundField {
  readonly tag: number
}

/** An entry of a shape, whether it was declared with options or without. */
export function fieldOf(entry: Shape[string]): Field {
  return (isType(entry as Type) ? { type: entry, options: {} } : entry) as Field
}

function fallbackOf({ type, options }: Field): unknown {
  if (options.default !== undefined) return options.default
  if (type.kind === 'struct' && type.nullableSince === undefined)
    return defaultStruct(type.fields ?? {})
  return type.initial
}

function defaultStruct(fields: Shape): Readonly<Record<string, unknown>> {
  const value: Record<string, unknown> = {}
  for (const [name, entry] of Object.entries(fields)) value[name] = fallbackOf(fieldOf(entry))
  return Object.freeze(value)
}

function structCodec(shape: Shape, context: Context): Codec {
  const { version, flexible } = context
  const all: BoundField[] = []
  const tagged: BoundTag[] = []
  for (const [name, entry] of Object.entries(shape)) {
    const fieldEntry = fieldOf(entry)
    const { type, options } = fieldEntry
    const { since = 0, until = Infinity, tag, tagSince = since } = options
    const isPresent = version >= since && version <= until
    const isTagged = isPresent && tag !== undefined && version >= tagSince && flexible
    const own = contextOf(type, version, flexible && options.flexible !== false)
    const codec = type.codec({ ...own, isTagged })
    const bound = { name, codec, fallback: fallbackOf(fieldEntry), isPlain: isPresent && !isTagged }
    all.push(bound)
    if (isTagged) tagged.push({ ...bound, tag })
  }
  const plain = all.filter(({ isPlain }) => isPlain)
  const nested = plain.filter(({ codec }) => codec.inSteps)
  tagged.sort((a, b) => a.tag - b.tag)
  const sizeMin = Math.max(
    1,
    plain.reduce((sum, { codec }) => sum + codec.sizeMin, flexible ? 1 : 0),
  )

  const tags = flexible ? tagSection(tagged) : null

  // Every version decodes to objects of one shape: all fields, in declaration order.
  // Tagged fields are short, so they are read and written in one step.
  const inSteps: StepwiseCodec = {
    isOneStep(value) {
      const draft = value as Record<string, unknown>
      return nested.every(({ name, codec }) => codec.inSteps?.isOneStep(draft[name] ?? NO_ELEMENTS))
    },
    *read(reader) {
      const value: Record<string, unknown> = {}
      for (const { name, codec, fallback, isPlain } of all) {
        if (!isPlain) value[name] = fallback
        else value[name] = codec.inSteps ? yield* codec.inSteps.read(reader) : codec.read(reader)
      }
      tags?.read(reader, value)
      return value
    },
    *write(writer, value) {
      const draft = value as Record<string, unknown>
      for (const { name, codec, fallback } of plain) {
        const item = draft[name] === undefined ? fallback : draft[name]
        if (codec.inSteps) yield* codec.inSteps.write(writer, item)
        else codec.write(writer, item)
      }
      tags?.write(writer, draft)
    },
  }
  let uses = 0
  const countUse = (): void => {
    if (++uses === USES_BEFORE_COMPILING) Object.assign(body, compileStruct(all, tags))
  }
  const body: Codec = {
    ...(nested.length > 0 && { inSteps }),
    sizeMin,
    read(reader) {
      countUse()
      const value: Record<string, unknown> = {}
      for (const { name, codec, fallback, isPlain } of all) {
        value[name] = isPlain ? codec.read(reader) : fallback
      }
      tags?.read(reader, value)
      return value
    },
    write(writer, value) {
      countUse()
      const draft = value as Record<string, unknown>
      for (const { name, codec, fallback } of plain) {
        const item = draft[name]
        codec.write(writer, item === undefined ? fallback : item)
      }
      tags?.write(writer, draft)
    },
  }
  return context.nullable ? nullableStruct(body, context) : body
}

/** A nullable struct starts with an int8: 1, or for null -1. In a tagged field, null is 0. */
function nullableStruct(body: Codec, { flexible, isTagged }: Context): Codec {
  assert(flexible, 'A nullable struct needs a flexible version')
  const nullMarker = isTagged === true ? 0 : -1
  return {
    sizeMin: 1,
    read: (reader) => (reader.int8() <= nullMarker ? null : body.read(reader)),
    write(writer, value) {
      writer.int8(value === null ? nullMarker : 1)
      if (value !== null) body.write(writer, value)
    },
  }
}

function tagSection(fields: readonly BoundTag[]): TagSection {
  return {
    fields,
    read: (reader, value) => readTags(reader, fields, value),
    write: (writer, draft) => writeTags(writer, fields, draft),
  }
}

function readTags(
  reader: Reader,
  tagged: readonly BoundTag[],
  value: Record<string, unknown>,
): void {
  if (tagged.length === 0) return reader.skipTags()
  const count = reader.tagCount()
  for (let i = 0; i < count; i++) {
    const tag = reader.uvarint()
    const size = reader.uvarint()
    const known = tagged.find((candidate) => candidate.tag === tag)
    if (known === undefined) {
      reader.skip(size)
      continue
    }
    const outerEnd = reader.enter(size)
    value[known.name] = known.codec.read(reader)
    reader.leave(outerEnd)
  }
}

function isDefault(value: unknown, fallback: unknown): boolean {
  if (value === undefined || value === fallback) return true
  if (Array.isArray(value))
    return value.length === 0 && Array.isArray(fallback) && fallback.length === 0
  if (
    value !== null &&
    fallback !== null &&
    typeof value === 'object' &&
    typeof fallback === 'object'
  ) {
    const names = Object.keys(fallback)
    return (
      !Buffer.isBuffer(value) &&
      names.length > 0 &&
      names.every((name) =>
        isDefault(
          (value as Record<string, unknown>)[name],
          (fallback as Record<string, unknown>)[name],
        ),
      )
    )
  }
  return false
}

function writeTags(
  writer: Writer,
  tagged: readonly BoundTag[],
  draft: Record<string, unknown>,
): void {
  const present = tagged.filter(({ name, fallback }) => !isDefault(draft[name], fallback))
  writer.uvarint(present.length)
  for (const { name, tag, codec } of present) {
    const inner = new Writer(64)
    codec.write(inner, draft[name])
    writer.uvarint(tag)
    writer.uvarint(inner.size)
    writer.append(inner)
  }
}
