/**
 * Turns an incompatible difference between two Protobuf schemas into a message with advice. A
 * difference is between a writer and a reader, but the author thinks of an old and a new schema,
 * and can change only the new one.
 */
import { someOf } from '#foundation/base'
import type { Direction, Incompatibility } from '../format.ts'
import { kindOf } from './compare.ts'
import type { Difference, InMessage, Pair, TypeChange } from './compare.ts'
import { effectiveLabel } from './features.ts'
import { rangeFinder } from './ranges.ts'
import { quote } from './strings.ts'
import {
  FIELD_NUMBER_MAX,
  indexOf,
  INTERNAL_NUMBERS,
  isEdition,
  messageOf,
  placeOf,
} from './tree.ts'
import type { Field, File, Label, Message, Oneof, TypeUse } from './tree.ts'

type Words = Omit<Incompatibility, 'kind'>

/** One for each comparison, so that no two pieces of advice name the same free number. */
export class Explainer {
  readonly #isBackward: boolean
  readonly #freeNumbers = new Map<Message, Iterator<number, undefined>>()
  /** Such as "the new schema cannot read old data". */
  readonly #reader: string
  readonly #data: string

  constructor(direction: Direction) {
    this.#isBackward = direction === 'backward'
    this.#reader = this.#isBackward ? 'the new schema' : 'the old schema'
    this.#data = this.#isBackward ? 'old data' : 'new data'
  }

  explain(difference: Difference): Incompatibility {
    const { kind } = difference
    if (kind === 'PACKAGE_CHANGED') return { kind, ...this.#package(difference.files) }
    if (kind === 'MESSAGE_REMOVED') {
      return { kind, ...throughImport(this.#message(difference.message), difference.message) }
    }
    const { next, old } = this.#ages(difference.messages)
    return { kind, ...throughImport(this.#inMessage(difference, next, old), next) }
  }

  #ages<Side>({ writer, reader }: Pair<Side>): { next: Side; old: Side } {
    return this.#isBackward ? { next: reader, old: writer } : { next: writer, old: reader }
  }

  #package(files: Pair<File>): Words {
    const { next, old } = this.#ages(files)
    return {
      path: 'package',
      problem: `The package changed from ${old.package || 'none'} to ${next.package || 'none'}. That renames every message, so ${this.#reader} does not know the types of ${this.#data}.`,
      advice:
        old.package === ''
          ? `Remove \`package ${next.package};\`.`
          : `Keep \`package ${old.package};\`.`,
    }
  }

  #message(message: Message): Words {
    const path = placeOf(message).localName
    return {
      path,
      problem: `The message ${path} was ${this.#isBackward ? 'removed' : 'added'}, so ${this.#reader} cannot read ${this.#data} of that type.`,
      advice: this.#isBackward
        ? `Keep the message ${path} as it was. You can mark it with \`option deprecated = true;\`.`
        : `Move the message ${path} to a file of its own, import that, and name it in references.`,
    }
  }

  #inMessage(difference: InMessage, next: Message, old: Message): Words {
    if ('fields' in difference) return this.#type(difference.kind, difference.fields, next, old)
    if ('groups' in difference) return this.#oneof(difference.oneof, difference.groups, next)
    const { field, kind } = difference
    const path = `${placeOf(next).localName}.${field.name}`
    const isNew = indexOf(next.fields).byNumber.get(field.number) === field
    const change = `${field.name} (number ${field.number}) was ${isNew ? 'added' : 'removed'}`
    if (field.oneof) {
      const oneof = field.oneof.name
      return {
        path,
        problem: `The field ${change} in the oneof ${oneof}. Where ${this.#data} has it, ${this.#reader} finds the oneof empty.`,
        advice: isNew
          ? `Declare \`${declaration(field, next, 'optional')}\` outside the oneof ${oneof}.`
          : `Keep \`${declaration(field, next)}\` in the oneof ${successorOf(field.oneof, old, next)}. You can mark it with \`[deprecated = true]\`.`,
      }
    }
    const effect =
      kind === 'REQUIRED_FIELD_ADDED'
        ? `refuses ${this.#data}, which lacks it`
        : `drops a value that ${this.#data} must have`
    return {
      path,
      problem: `The required field ${change}, so ${this.#reader} ${effect}.`,
      advice: isNew
        ? `Declare it as \`${declaration(field, next, 'optional')}\`.`
        : `Keep \`${declaration(field, next)}\`.`,
    }
  }

  #type(kind: TypeChange, fields: Pair<Field>, nextMessage: Message, oldMessage: Message): Words {
    const { next, old } = this.#ages(fields)
    const path = `${placeOf(nextMessage).localName}.${next.name}`
    const isLabel = kind === 'FIELD_NUMERIC_LABEL_CHANGED'
    const [from, to] = [old, next].map((it) =>
      isLabel ? effectiveLabel(it) : typeText(it, nextMessage),
    )
    const changed = `The field ${next.name} (number ${next.number}) changed from ${from} to ${to}.`
    // A field that has moved into or out of a oneof, or to another syntax, cannot keep its label.
    const kept = next.oneof
      ? ''
      : old.label || (placeOf(nextMessage).file.syntax === 'proto2' ? 'optional' : '')
    const keep = `Keep \`${declaration(old, nextMessage, kept)}\``
    if (isLabel && next.label !== 'repeated' && old.label !== 'repeated') {
      return {
        path,
        problem: `${changed} A schema that requires it refuses data that lacks it.`,
        advice: `${keep}.`,
      }
    }
    const why = isLabel
      ? 'A list of numbers is encoded differently from one number'
      : kind === 'FIELD_NAMED_TYPE_CHANGED'
        ? 'These are different messages'
        : 'These are encoded differently'
    const label = next.label === 'required' || next.oneof ? 'optional' : next.label
    const name = next.name === old.name ? freeName(next.name, nextMessage) : next.name
    const added = { ...next, name, number: this.#freeNumber(nextMessage, oldMessage) }
    const place = next.oneof ? ` outside the oneof ${next.oneof.name}` : ''
    return {
      path,
      problem: `${changed} ${why}, so ${this.#reader} would misread or drop its value in ${this.#data}.`,
      advice: `${keep}, and add \`${declaration(added, nextMessage, label)}\`${place}, since the number ${added.number} is free.`,
    }
  }

  #oneof({ name }: Oneof, groups: readonly Field[][], next: Message): Words {
    const namesOf = (fields: Field[]): string =>
      someOf(fields.map((it) => indexOf(next.fields).byNumber.get(it.number)?.name ?? it.name))
    const all = namesOf(groups.flat())
    const staying = groups.find(([first]) => first?.oneof) ?? groups[0]
    return {
      path: `${placeOf(next).localName}.${name}`,
      problem: `The fields ${all} ${this.#isBackward ? 'were moved into' : 'are no longer together in'} the oneof ${name}. Where ${this.#data} has several of them, ${this.#reader} keeps only one.`,
      advice: this.#isBackward
        ? `Leave ${namesOf(groups.filter((it) => it !== staying).flat())} outside the oneof ${name}, as before.`
        : `Keep ${all} together in the oneof ${name}.`,
    }
  }

  #freeNumber(next: Message, old: Message): number {
    const numbers = this.#freeNumbers.get(next) ?? freeNumbers([next, old])
    this.#freeNumbers.set(next, numbers)
    return numbers.next().value ?? FIELD_NUMBER_MAX
  }
}

/** Those above all fields come first, since a gap may be a field that an earlier version had. */
function* freeNumbers(messages: readonly Message[]): Generator<number, undefined> {
  const used = messages.flatMap((it) =>
    it.fields.map(({ number }) => ({ line: 0, first: number, last: number })),
  )
  const reserved = messages.flatMap((it) => [...it.reservedRanges, ...it.extensionRanges])
  const rangeOf = rangeFinder([...used, ...reserved, { line: 0, ...INTERNAL_NUMBERS }])
  const highest = used.reduce((most, it) => Math.max(most, it.last), 0)
  for (const [first, last] of [
    [highest + 1, FIELD_NUMBER_MAX],
    [1, highest],
  ] as const) {
    for (let number = first; number <= last; number++) {
      const range = rangeOf(number)
      if (range) number = range.last
      else yield number
    }
  }
}

function freeName(name: string, { fields, reservedNames }: Message): string {
  const taken = new Set([...fields.map((it) => it.name), ...reservedNames])
  let version = 2
  while (taken.has(`${name}_v${version}`)) version++
  return `${name}_v${version}`
}

/** The name that the new schema has for an old oneof. */
function successorOf(oneof: Oneof, old: Message, next: Message): string {
  const { byNumber } = indexOf(next.fields)
  const members = old.fields.filter((it) => it.oneof === oneof)
  return members.map((it) => byNumber.get(it.number)?.oneof?.name).find(Boolean) ?? oneof.name
}

function throughImport(words: Words, message: Message): Words {
  const { name } = placeOf(message).file
  if (name === '') return words
  return {
    path: words.path,
    problem: `${words.problem} The change is in the import ${quote(name)}.`,
    advice: `${words.advice} Do that in ${quote(name)}, or refer to the version of it that the old schema uses.`,
  }
}

/** The name of a type as the author would write it in this message. */
function typeName({ name, target }: TypeUse, within: Message): string {
  if (target === undefined) return name
  const { file, localName, fullName } = placeOf(target)
  return file.package === placeOf(within).file.package ? localName : fullName
}

function typeText(field: Field, within: Message): string {
  if (field.isGroup) return 'a group'
  const pair = kindOf(field) === 'map' ? messageOf(field)?.fields : undefined
  return pair
    ? `map<${pair.map((it) => typeName(it.type, within)).join(', ')}>`
    : typeName(field.type, within)
}

function declaration(field: Field, within: Message, label: Label = field.label): string {
  const isAllowed = label === 'repeated' || !isEdition(placeOf(within).file)
  const start = label === '' || !isAllowed || kindOf(field) === 'map' ? '' : `${label} `
  if (!field.isGroup) return `${start}${typeText(field, within)} ${field.name} = ${field.number};`
  return `${start}group ${field.name.replace(/^./, (it) => it.toUpperCase())} = ${field.number} { … }`
}
