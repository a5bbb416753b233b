/**
 * Finds what keeps a reader's schema from reading a writer's data, by the rules and with the names
 * of Confluent's server. Messages are matched by name and fields by number. Enums may change freely.
 */
import { Effort } from '../format.ts'
import { effectiveLabel, isDelimited } from './features.ts'
import { familyOf } from './scalars.ts'
import { indexOf, isMapEntry, messageOf, placeOf } from './tree.ts'
import type { Field, File, Message, Oneof, Scope } from './tree.ts'

export interface Pair<Side> {
  readonly writer: Side
  readonly reader: Side
}

export type TypeChange =
  | 'FIELD_KIND_CHANGED'
  | 'FIELD_SCALAR_KIND_CHANGED'
  | 'FIELD_NAMED_TYPE_CHANGED'
  | 'FIELD_NUMERIC_LABEL_CHANGED'

export type Difference =
  | { readonly kind: 'PACKAGE_CHANGED'; readonly files: Pair<File> }
  | { readonly kind: 'MESSAGE_REMOVED'; readonly message: Message }
  | ({ readonly messages: Pair<Message> } & InMessage)

export type InMessage =
  | { readonly kind: TypeChange; readonly fields: Pair<Field> }
  | {
      readonly kind: 'REQUIRED_FIELD_ADDED' | 'REQUIRED_FIELD_REMOVED' | 'ONEOF_FIELD_REMOVED'
      readonly field: Field
    }
  | {
      readonly kind: 'MULTIPLE_FIELDS_MOVED_TO_ONEOF' | 'FIELD_MOVED_TO_EXISTING_ONEOF'
      /** The reader's. */
      readonly oneof: Oneof
      /** The writer's fields that are in it. Those of one group already exclude each other. */
      readonly groups: readonly Field[][]
    }

/** Lazy, so that the caller can stop when it has enough. */
export function* differences(files: Pair<File>): Generator<Difference> {
  if (files.writer.package !== files.reader.package) yield { kind: 'PACKAGE_CHANGED', files }
  // A list instead of recursion, because fields can lead through any number of messages.
  const pairs: Array<Pair<Message>> = []
  const seen = new Map<Message, Set<Message>>()
  const effort = new Effort()
  const follow: Follow = (writer, reader) => {
    const readers = seen.get(writer) ?? new Set()
    if (writer === reader || readers.has(reader)) return
    seen.set(writer, readers.add(reader))
    effort.spend(
      writer.fields.length + reader.fields.length + writer.messages.length + reader.messages.length,
    )
    pairs.push({ writer, reader })
  }
  yield* nested(files, follow)
  for (const messages of pairs) {
    for (const it of inMessage(messages, follow)) yield { ...it, messages }
    yield* nested(messages, follow)
  }
}

type Follow = (writer: Message, reader: Message) => void

function* nested(
  { writer, reader }: Pair<Scope & { fields?: Field[] }>,
  follow: Follow,
): Generator<Difference> {
  const readers = new Map(reader.messages.map((it) => [it.name, it]))
  // The body of a map or a group comes and goes with its field.
  const bodies = new Set([...(writer.fields ?? []), ...writer.extensions].map((it) => it.body))
  for (const message of writer.messages) {
    if (bodies.has(message) || isMapEntry(message)) continue
    const other = readers.get(message.name)
    if (other) follow(message, other)
    else yield { kind: 'MESSAGE_REMOVED', message }
  }
}

function* inMessage(messages: Pair<Message>, follow: Follow): Generator<InMessage> {
  const written = indexOf(messages.writer.fields).byNumber
  const read = indexOf(messages.reader.fields).byNumber
  // A oneof may go as a whole, but not in part.
  const readerOneofs = new Set(messages.reader.oneofs.map((it) => it.name))
  const surviving = new Set(
    messages.writer.fields.filter((it) => read.has(it.number)).map((it) => it.oneof),
  )
  for (const writer of messages.writer.fields) {
    const reader = read.get(writer.number)
    if (reader) {
      const kind = typeChange(writer, reader, follow)
      if (kind) yield { kind, fields: { writer, reader } }
    } else if (effectiveLabel(writer) === 'required')
      yield { kind: 'REQUIRED_FIELD_REMOVED', field: writer }
    else if (writer.oneof && (readerOneofs.has(writer.oneof.name) || surviving.has(writer.oneof))) {
      yield { kind: 'ONEOF_FIELD_REMOVED', field: writer }
    }
  }
  for (const field of messages.reader.fields) {
    if (effectiveLabel(field) === 'required' && !written.has(field.number))
      yield { kind: 'REQUIRED_FIELD_ADDED', field }
  }
  for (const [oneof, members] of Map.groupBy(messages.reader.fields, (it) => it.oneof)) {
    const before = members.flatMap((it) => written.get(it.number) ?? [])
    const groups = [...Map.groupBy(before, (it) => it.oneof ?? it).values()]
    if (oneof === undefined || groups.length < 2) continue
    const isMultiple = before.filter((it) => it.oneof === undefined).length > 1
    yield {
      kind: isMultiple ? 'MULTIPLE_FIELDS_MOVED_TO_ONEOF' : 'FIELD_MOVED_TO_EXISTING_ONEOF',
      oneof,
      groups,
    }
  }
}

export function kindOf(field: Field): 'scalar' | 'group' | 'map' | 'message' {
  const type = messageOf(field)
  if (type === undefined) return 'scalar'
  return isDelimited(field) ? 'group' : isMapEntry(type) ? 'map' : 'message'
}

function typeChange(
  writer: Field,
  reader: Field,
  follow: Follow,
  isInMap = false,
): TypeChange | undefined {
  const kind = kindOf(writer)
  if (kind !== kindOf(reader)) return 'FIELD_KIND_CHANGED'
  const [written, read] = [messageOf(writer), messageOf(reader)]
  if (written === undefined || read === undefined) {
    if (familyOf(writer) !== familyOf(reader)) return 'FIELD_SCALAR_KIND_CHANGED'
    const labels = [writer, reader].map(effectiveLabel)
    const differ = !labels.includes('') && labels[0] !== labels[1]
    return differ && familyOf(writer) !== 'bytes' ? 'FIELD_NUMERIC_LABEL_CHANGED' : undefined
  }
  if (kind === 'map' && !isInMap) {
    const changes = written.fields.map((it, index) =>
      typeChange(it, read.fields[index] ?? it, follow, true),
    )
    return changes.find((it) => it !== undefined)
  }
  if (
    !writer.isGroup &&
    !reader.isGroup &&
    placeOf(written).localName !== placeOf(read).localName
  ) {
    return 'FIELD_NAMED_TYPE_CHANGED'
  }
  follow(written, read)
  return undefined
}
