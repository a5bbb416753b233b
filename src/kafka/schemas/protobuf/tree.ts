/**
 * The syntax tree of a `.proto` file, whether it came as text or as a descriptor. The readers build
 * it, and `link` fills in the fields that are not `readonly`. After that nothing changes it.
 */
import { present } from '#foundation/base'
import { InvalidSchema } from '../format.ts'

export const FIELD_NUMBER_MAX = 536_870_911
/** Protobuf keeps these field numbers for its own implementations. */
export const INTERNAL_NUMBERS = { first: 19_000, last: 19_999 }
/** For a name with its package. Names are repeated in each field, so this bounds what is printed. */
export const NAME_LENGTH_MAX = 1000

export interface Located {
  /** 0 in a descriptor. */
  readonly line: number
}

/** The value of an option, as it is written. A word is a number or a name, with its sign. */
export type Literal =
  | { readonly kind: 'word'; readonly text: string }
  | { readonly kind: 'string'; readonly bytes: Uint8Array }
  | { readonly kind: 'list'; readonly items: readonly Literal[] }
  | { readonly kind: 'message'; readonly entries: readonly Entry[] }

/** The name of an extension stands in square brackets. */
export type Entry = readonly [name: string, value: Literal]

export interface Option extends Located {
  /** `(a.b).c` is `['(a.b)', 'c']`. */
  readonly path: readonly string[]
  readonly value: Literal
}

/** Integers, booleans and enums are `bigint`, and strings are bytes. */
export type Scalar = bigint | number | Uint8Array
export type Values = Map<Field, Array<Scalar | Values>>

export interface Options {
  written: Option[]
  /** What the options of a descriptor hold, until their types are known. */
  readonly bytes?: Uint8Array
  values?: Values
  /** Those whose definition is in no imported file. They are kept as they are written. */
  unknown?: Option[]
  /** One spelling for all that mean the same. */
  canonical?: Option[]
}

export interface Element extends Located {
  readonly name: string
  readonly options: Options
}

/** Where a type or an extension is declared. */
export interface DeclarationSite {
  readonly file: File
  /** With the package, and without a leading dot. */
  readonly fullName: string
  /** Without the package. */
  readonly localName: string
}

export interface Range extends Located {
  readonly first: number
  readonly last: number
}

export interface Reserving {
  readonly reservedRanges: Range[]
  readonly reservedNames: string[]
}

export interface Scope {
  /** With map entries and groups, in the order by which records name their message. */
  readonly messages: Message[]
  readonly enums: Enum[]
  readonly extensions: Field[]
}

export type Label = '' | 'optional' | 'required' | 'repeated'

export interface Field extends Element {
  readonly kind: 'field'
  readonly number: number
  readonly label: Label
  readonly isGroup: boolean
  readonly oneof: Oneof | undefined
  readonly jsonName: string | undefined
  readonly default: Literal | undefined
  readonly type: TypeUse
  /** Only an extension has it, and a place. */
  readonly extendee: TypeUse | undefined
  place?: DeclarationSite
  file?: File
  /** The message that has it. An extension has none. */
  owner?: Message
  defaultValue?: Scalar
  /** The group or map entry that this field's own statement declares. */
  body?: Message
}

export interface TypeUse {
  /** As it is written. */
  readonly name: string
  /** Missing for `int32` and the other scalars, and with the strictness `records` for an unknown type. */
  target?: Message | Enum | undefined
}

export type Oneof = Element

/** From edition 2024 on, a type can say whether other files may use it. */
export type Visibility = '' | 'export' | 'local'

export interface Message extends Element, Scope, Reserving {
  readonly kind: 'message'
  readonly visibility: Visibility
  readonly fields: Field[]
  readonly oneofs: Oneof[]
  readonly extensionRanges: Array<Range & { readonly options: Options }>
  /** It has a `message` statement of its own in a text, even if it is a map entry. */
  readonly isSpelledOut: boolean
  place?: DeclarationSite
}

export interface EnumValue extends Element {
  readonly number: number
}

export interface Enum extends Element, Reserving {
  readonly kind: 'enum'
  readonly visibility: Visibility
  readonly values: EnumValue[]
  place?: DeclarationSite
}

export interface Method extends Element {
  readonly input: TypeUse & { readonly isStream: boolean }
  readonly output: TypeUse & { readonly isStream: boolean }
}

export interface Service extends Element {
  readonly methods: Method[]
}

export interface Import extends Located {
  readonly name: string
  readonly modifier: '' | 'public' | 'weak' | 'option'
}

export type Declaration = Message | Enum | Field

export const EDITIONS = ['2023', '2024'] as const
export type Edition = (typeof EDITIONS)[number]

export interface File extends Scope {
  /** As others import it. The schema itself has the empty name. */
  readonly name: string
  readonly syntax: 'proto2' | 'proto3' | Edition
  readonly package: string
  readonly imports: Import[]
  readonly options: Options
  readonly services: Service[]
  /** Types and extensions, by full name. */
  readonly declared: Map<string, Declaration>
  /** Files that a stored schema uses without importing them. */
  readonly impliedImports: Set<string>
}

export function refuse(at: Located, cause: string): never {
  throw new InvalidSchema(at.line === 0 ? cause : `line ${at.line}: ${cause}`)
}

/** Refuses an edition that is unknown. */
export function editionNamed(name: string, at: Located): Edition {
  const allowed = EDITIONS.map((it) => `"${it}"`).join(' and ')
  return (
    EDITIONS.find((it) => it === name) ??
    refuse(at, `the edition is "${name.slice(0, 40)}": allowed are ${allowed}`)
  )
}

export function isEdition({ syntax }: Pick<File, 'syntax'>): boolean {
  return syntax !== 'proto2' && syntax !== 'proto3'
}

/** Whether an option sets features. */
export function isFeatures({ path }: Option): boolean {
  return path[0] === 'features'
}

export function placeOf(declaration: Declaration): DeclarationSite {
  return present(declaration.place, 'the place of a linked declaration')
}

export function joinName(scope: string, name: string): string {
  return scope === '' ? name : `${scope}.${name}`
}

/** By code units, since stored text must not depend on the language of a node. */
export function sortedByName<Item>(items: readonly Item[], nameOf: (item: Item) => string): Item[] {
  return items
    .map((item) => ({ item, name: nameOf(item) }))
    .sort((a, b) => Number(a.name > b.name) - Number(a.name < b.name))
    .map(({ item }) => item)
}

/** `order_id` gives `orderId`. */
export function defaultJsonName(fieldName: string): string {
  return fieldName.replace(/_+(.?)/g, (_, next: string) => next.toUpperCase())
}

/** `unit_prices` gives `UnitPricesEntry`. */
export function entryName(fieldName: string): string {
  return `${defaultJsonName(`_${fieldName}`)}Entry`
}

/** Each comes before those inside it. */
export function allMessages(scope: Scope, found: Message[] = []): Message[] {
  for (const message of scope.messages) {
    found.push(message)
    allMessages(message, found)
  }
  return found
}

export function messageOf({ type: { target } }: Field): Message | undefined {
  return target?.kind === 'message' ? target : undefined
}

/** The value of one of Protobuf's own options, such as `map_entry`. */
export function standardOption({ values }: Options, name: string): Scalar | Values | undefined {
  for (const [field, [value]] of values ?? []) {
    if (field.name === name && field.extendee === undefined) return value
  }
  return undefined
}

export function isMapEntry(message: Message): boolean {
  return message.fields.length === 2 && standardOption(message.options, 'map_entry') === 1n
}

interface Index<Member> {
  readonly byName: ReadonlyMap<string, Member>
  readonly byNumber: ReadonlyMap<number, Member>
}

const indexes = new WeakMap<readonly EnumValue[], Index<EnumValue>>()

/** For the fields of a message or the values of an enum. Of two with one number, the first counts. */
export function indexOf<Member extends EnumValue>(members: readonly Member[]): Index<Member> {
  let index = indexes.get(members)
  if (index === undefined) {
    const reversed = members.toReversed()
    index = {
      byName: new Map(reversed.map((it) => [it.name, it])),
      byNumber: new Map(reversed.map((it) => [it.number, it])),
    }
    indexes.set(members, index)
  }
  return index as Index<Member>
}
