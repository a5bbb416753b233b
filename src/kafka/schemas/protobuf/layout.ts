/**
 * Orders the statements of a message or a file for printing. A Kafka record identifies its message
 * type by index, and protoc also counts the types that map and group fields declare implicitly. So
 * fields and nested messages must be printed in an order that gives the same indexes again.
 */
import { isSameList } from '#foundation/base'
import { optionText } from './print-options.ts'
import { entryName, isFeatures, isMapEntry, messageOf, refuse } from './tree.ts'
import type { Field, Message, Oneof, Option, Scope } from './tree.ts'

export interface OneofBlock {
  readonly kind: 'oneof'
  readonly oneof: Oneof
  readonly fields: readonly Field[]
}

export type Statement = Field | OneofBlock | Message
export type BodyOf = (field: Field) => Message | undefined
type Holder = Scope & { readonly fields?: readonly Field[] }

/** Marks the fields whose statement can declare their type: groups, and maps where the order allows it. */
export function foldBodies(scope: Holder): void {
  const { messages, extensions, fields = [] } = scope
  const positions = new Map(messages.map((it, index) => [it, index]))
  let last = -1
  for (const field of [...fields, ...extensions]) {
    const type = messageOf(field)
    const position = type && positions.get(type)
    const isGroup = field.isGroup && type?.name.toLowerCase() === field.name
    if (type && position !== undefined && (isGroup || (position > last && isMap(field, type)))) {
      field.body = type
      last = position
    } else if (field.isGroup)
      refuse(field, `the group ${field.name} has no message of its name beside it`)
  }
  const group = [...fields, ...extensions].find((it) => it.isGroup)
  if (group === undefined) return
  const bodyOf: BodyOf = (it) => it.body
  const printed = arrange(messages, withOneofs(fields), extensions, bodyOf)
  if (
    !isSameList(
      printed.flatMap((it) => declaredBy(it, bodyOf)),
      messages,
    )
  ) {
    refuse(
      group,
      `no .proto text can declare ${group.name} and the messages beside it in their order`,
    )
  }
}

/** Whether `map<…>` says all that the field and its type do. */
function isMap(field: Field, entry: Message): boolean {
  const lists = [
    entry.messages,
    entry.enums,
    entry.extensions,
    entry.oneofs,
    entry.extensionRanges,
    entry.reservedRanges,
    entry.reservedNames,
  ]
  const isPlain = (it: Field, index: number): boolean =>
    it.name === ['key', 'value'][index] &&
    it.number === index + 1 &&
    (it.label === '' || it.label === 'optional') &&
    featuresText(it.options.written) === featuresText(field.options.written.filter(isFeatures)) &&
    it.default === undefined &&
    (it.jsonName ?? it.name) === it.name
  return (
    field.label === 'repeated' &&
    field.extendee === undefined &&
    isMapEntry(entry) &&
    entry.name === entryName(field.name) &&
    entry.options.written.length === 1 &&
    entry.fields.every(isPlain) &&
    lists.every((it) => it.length === 0)
  )
}

function featuresText(options: readonly Option[]): string {
  return options.map((it) => optionText(it, '')).join()
}

/** Each oneof stands where its first field does. */
export function withOneofs(fields: readonly Field[]): Array<Field | OneofBlock> {
  const blocks = Map.groupBy(fields, (it) => it.oneof)
  return fields.flatMap((field): Array<Field | OneofBlock> => {
    const { oneof } = field
    if (oneof === undefined) return [field]
    const members = blocks.get(oneof) ?? []
    return members[0] === field ? [{ kind: 'oneof', oneof, fields: members }] : []
  })
}

function declaredBy(statement: Statement, bodyOf: BodyOf): Message[] {
  if (statement.kind === 'message') return [statement]
  const fields = statement.kind === 'oneof' ? statement.fields : [statement]
  return fields.flatMap((it) => bodyOf(it) ?? [])
}

/** Sorts, except that the statements which declare messages keep their order among themselves. */
export function sortAround<Item extends Statement>(
  items: readonly Item[],
  bodyOf: BodyOf,
  compare: (a: Item, b: Item) => number,
): Item[] {
  const declares = (item: Item): boolean => declaredBy(item, bodyOf).length > 0
  const waiting = items.filter(declares).toReversed()
  return items.toSorted(compare).map((it) => (declares(it) ? (waiting.pop() ?? it) : it))
}

/** Merges three lists and keeps the order of each. Fields come as early as they can. */
export function arrange(
  messages: readonly Message[],
  fields: readonly Statement[],
  extensions: readonly Statement[],
  bodyOf: BodyOf,
): Statement[] {
  const arranged: Statement[] = []
  const [fieldsLeft, extensionsLeft] = [fields.toReversed(), extensions.toReversed()]
  const owners = new Map<Message, Statement[]>()
  for (const left of [fieldsLeft, extensionsLeft]) {
    for (const it of left) for (const body of declaredBy(it, bodyOf)) owners.set(body, left)
  }
  const done = new Set<Message>()
  const moveWhile = (left: Statement[], goesOn: (next: Statement) => boolean): void => {
    for (let next = left.at(-1); next && goesOn(next); next = left.at(-1)) {
      arranged.push(next)
      left.pop()
      for (const body of declaredBy(next, bodyOf)) done.add(body)
    }
  }
  const declaring = new Set(fields.filter((it) => declaredBy(it, bodyOf).length > 0))
  for (const message of messages) {
    moveWhile(fieldsLeft, (next) => !declaring.has(next))
    const left = owners.get(message)
    if (left === undefined) arranged.push(message)
    else moveWhile(left, () => !done.has(message))
  }
  moveWhile(fieldsLeft, () => true)
  moveWhile(extensionsLeft, () => true)
  return arranged
}
