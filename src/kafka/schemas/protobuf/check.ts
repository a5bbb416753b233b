/** Refuses a new schema that protoc would refuse, since no client could load it. */
import { INT32_MAX, INT32_MIN } from '#foundation/base'
import { canBePacked, featureOf, hasPresence, isClosed, ownFeature } from './features.ts'
import type { Feature } from './features.ts'
import { literalText } from './print-options.ts'
import { rangeFinder } from './ranges.ts'
import { SCALARS } from './scalars.ts'
import { quote } from './strings.ts'
import {
  allMessages,
  defaultJsonName,
  FIELD_NUMBER_MAX,
  indexOf,
  INTERNAL_NUMBERS,
  isEdition,
  isMapEntry,
  joinName,
  messageOf,
  placeOf,
  refuse,
  standardOption,
} from './tree.ts'
import type * as Tree from './tree.ts'

export function check(file: Tree.File): void {
  checkUnique(
    file.imports,
    (it) => it.name,
    (it) => `${quote(it.name)} is imported twice`,
  )
  checkScope(file, '', file.services, file)
  for (const service of file.services) checkNames(service.name, service.methods)
  const messages = allMessages(file)
  for (const message of messages) checkMessage(message, file)
  checkExtensions([file, ...messages].flatMap((it) => it.extensions))
  checkKeywords(file, [...messages, ...[file, ...messages].flatMap((it) => it.enums)])
}

/** A descriptor can hold what its syntax has no keyword for. Its text could not be read again. */
function checkKeywords(file: Tree.File, types: readonly (Tree.Message | Tree.Enum)[]): void {
  const is2024 = file.syntax === '2024'
  for (const it of file.imports) {
    if (it.modifier === 'weak' && is2024) {
      refuse(it, `${quote(it.name)} has "import weak", which edition 2024 does not allow`)
    }
    if (it.modifier === 'option' && !is2024) {
      refuse(it, `${quote(it.name)} has "import option", which needs edition 2024`)
    }
  }
  const marked = is2024 ? undefined : types.find((it) => it.visibility !== '')
  if (marked) refuse(marked, `${marked.name} has "${marked.visibility}", which needs edition 2024`)
}

function checkUnique<Item extends Tree.Located>(
  items: readonly Item[],
  keyOf: (item: Item) => unknown,
  describe: (item: Item, earlier: Item) => string,
): void {
  const seen = new Map<unknown, Item>()
  for (const item of items) {
    const earlier = seen.get(keyOf(item))
    if (earlier) refuse(earlier.line > item.line ? earlier : item, describe(item, earlier))
    seen.set(keyOf(item), item)
  }
}

function checkNames(
  owner: string,
  elements: readonly Tree.Element[],
  values = new Set<Tree.Element>(),
): void {
  checkUnique(
    elements,
    (it) => it.name,
    (it, earlier) => {
      const isValue = values.has(it) || values.has(earlier)
      const why = isValue ? ': the names of values count beside their enum, not within it' : ''
      return `${joinName(owner, it.name)} is declared twice${why}`
    },
  )
}

function checkScope(
  scope: Tree.Scope,
  owner: string,
  others: readonly Tree.Element[],
  file: Tree.File,
): void {
  const values = scope.enums.flatMap((it) => it.values)
  const elements = [...others, ...scope.messages, ...scope.enums, ...scope.extensions, ...values]
  checkNames(owner, elements, new Set(values))
  for (const type of scope.enums) checkEnum(type, file)
  for (const field of scope.extensions) checkField(field, joinName(owner, field.name), file)
}

function checkMessage(message: Tree.Message, file: Tree.File): void {
  const { fields, oneofs, extensionRanges } = message
  const name = placeOf(message).localName
  if (standardOption(message.options, 'message_set_wire_format') === 1n) {
    refuse(message, `${name} has the option message_set_wire_format, which is not supported`)
  }
  checkScope(message, name, [...fields, ...oneofs], file)
  for (const field of fields) checkField(field, `${name}.${field.name}`, file)
  checkUnique(
    fields,
    (it) => it.number,
    (it, earlier) =>
      `${name}.${it.name} has the number ${it.number}, which ${earlier.name} has too`,
  )
  checkRanges(name, [...message.reservedRanges, ...extensionRanges], 1, FIELD_NUMBER_MAX)
  checkReserved(
    name,
    { ...message, reservedRanges: [...message.reservedRanges, ...extensionRanges] },
    fields,
  )
  const used = new Set(fields.map((it) => it.oneof))
  for (const it of oneofs)
    if (!used.has(it)) refuse(it, `the oneof ${name}.${it.name} has no field`)
  const [key] = isMapEntry(message) ? fields : []
  if (key && (key.type.target || ['float', 'double', 'bytes'].includes(key.type.name))) {
    refuse(
      key,
      `the keys of a map cannot be ${key.type.name}: allowed are integers, bool and string`,
    )
  }
  if (featureOf(file, message, 'json_format') !== 'ALLOW') return
  if (file.syntax === 'proto3' && extensionRanges[0])
    refuse(extensionRanges[0], `${name} has extensions, which proto3 does not allow`)
  if (standardOption(message.options, 'deprecated_legacy_json_field_conflicts') === 1n) return
  const jsonNameOf = (it: Tree.Field): string => it.jsonName ?? defaultJsonName(it.name)
  checkUnique(
    fields,
    jsonNameOf,
    (it, earlier) => `${name}.${it.name} has the same name in JSON as ${earlier.name}`,
  )
}

function checkField(field: Tree.Field, name: string, file: Tree.File): void {
  const { syntax } = file
  const { number, label, type } = field
  const { first, last } = INTERNAL_NUMBERS
  if (number < 1 || number > FIELD_NUMBER_MAX || (number >= first && number <= last)) {
    refuse(
      field,
      `${name} has the number ${number}: allowed are 1 to ${FIELD_NUMBER_MAX}, except ${first} to ${last}`,
    )
  }
  if (syntax === 'proto2' && label === '' && field.oneof === undefined) {
    refuse(
      field,
      `${name} needs optional, required or repeated in proto2, or the file needs syntax = "proto3";`,
    )
  }
  if (syntax === 'proto3') {
    const kind =
      label === 'required'
        ? 'is required'
        : field.isGroup
          ? 'is a group'
          : field.default && 'has a default'
    if (kind) refuse(field, `${name} ${kind}, which proto3 does not allow`)
    if (type.target?.kind === 'enum' && !field.extendee && isClosed(type.target)) {
      refuse(
        field,
        `${name} has the enum ${type.name} of a proto2 file or another closed one, which proto3 does not allow`,
      )
    }
  }
  if (isEdition(file)) checkInEdition(field, name)
  if (field.default && !fitsDefault(field, field.default)) {
    refuse(field, `${name} cannot have the default ${literalText(field.default).slice(0, 40)}`)
  }
  if (!canBePacked(field) && standardOption(field.options, 'packed') === 1n) {
    refuse(field, `${name} cannot be packed: only repeated numbers, bools and enums can`)
  }
}

/** Features have taken the place of labels, groups and the option `packed`. */
function checkInEdition(field: Tree.Field, name: string): void {
  const { label, type, options, owner } = field
  const replace = (what: string, feature: Feature): never =>
    refuse(field, `${name} ${what}, which editions do not allow: use features.${feature}`)
  if (label === 'optional' || label === 'required') replace(`is ${label}`, 'field_presence')
  if (field.isGroup) replace('is a group', 'message_encoding')
  if (standardOption(options, 'packed') !== undefined) {
    replace('has the option packed', 'repeated_field_encoding')
  }
  if (label !== 'repeated' && !hasPresence(field)) {
    if (field.default) refuse(field, `${name} has implicit presence, so it cannot have a default`)
    if (type.target?.kind === 'enum' && isClosed(type.target)) {
      refuse(field, `${name} has implicit presence, so it cannot have the closed enum ${type.name}`)
    }
  }
  // The key and the value of a map only repeat its features.
  if (owner && isMapEntry(owner)) return
  const message = messageOf(field)
  const parts = message && isMapEntry(message) ? message.fields : [field]
  const allow = (feature: Feature, fits: (value: string) => boolean): void => {
    const value = ownFeature(options, feature)
    if (value === undefined || fits(value)) return
    refuse(field, `${name} cannot have features.${feature} = ${value}`)
  }
  const isSingle = label === '' && !field.oneof && !field.extendee
  allow('field_presence', (value) => isSingle && !(message && value === 'IMPLICIT'))
  allow('repeated_field_encoding', (value) =>
    value === 'PACKED' ? canBePacked(field) : label === 'repeated',
  )
  allow('utf8_validation', () => parts.some((it) => it.type.name === 'string'))
  allow('message_encoding', () => message !== undefined && !isMapEntry(message))
}

function fitsDefault({ label, type, defaultValue }: Tree.Field, given: Tree.Literal): boolean {
  if (label === 'repeated' || defaultValue === undefined) return false
  if (SCALARS.has(type.name)) return true
  return type.target?.kind === 'enum' && indexOf(type.target.values).byName.has(literalText(given))
}

function checkRanges(owner: string, ranges: readonly Tree.Range[], min: number, max: number): void {
  let reach = -Infinity
  for (const range of ranges.toSorted((a, b) => a.first - b.first)) {
    const { first, last } = range
    if (first < min || last > max || first > last) {
      refuse(
        range,
        `${owner} has the range ${first} to ${last}: allowed is a rising one within ${min} to ${max}`,
      )
    }
    if (first <= reach) refuse(range, `${owner} has two ranges with the number ${first}`)
    reach = last
  }
}

function checkReserved(
  owner: string,
  reserved: Tree.Reserving,
  members: readonly Tree.EnumValue[],
): void {
  const rangeOf = rangeFinder(reserved.reservedRanges)
  const names = new Set(reserved.reservedNames)
  for (const it of members) {
    if (rangeOf(it.number))
      refuse(it, `${owner}.${it.name} has the number ${it.number}, which is reserved`)
    if (names.has(it.name)) refuse(it, `${owner}.${it.name} has a name that is reserved`)
  }
}

function checkEnum(type: Tree.Enum, { syntax }: Tree.File): void {
  const name = placeOf(type).localName
  const [first] = type.values
  if (first === undefined) refuse(type, `the enum ${name} has no value`)
  if (!isClosed(type) && first.number !== 0) {
    const where = syntax === 'proto3' ? syntax : 'an open enum'
    refuse(first, `the first value of ${name} is ${first.number}, but must be 0 in ${where}`)
  }
  if (standardOption(type.options, 'allow_alias') !== 1n) {
    checkUnique(
      type.values,
      (it) => it.number,
      (it, earlier) =>
        `${name}.${it.name} has the number ${it.number}, which ${earlier.name} has too: that needs option allow_alias = true;`,
    )
  }
  checkRanges(name, type.reservedRanges, INT32_MIN, INT32_MAX)
  checkReserved(name, type, type.values)
}

function checkExtensions(extensions: readonly Tree.Field[]): void {
  for (const [type, fields] of Map.groupBy(extensions, (it) => it.extendee?.target)) {
    if (type?.kind !== 'message') continue
    const { fullName } = placeOf(type)
    const rangeOf = rangeFinder(type.extensionRanges)
    for (const it of fields) {
      if (it.label === 'required') refuse(it, `the extension ${it.name} cannot be required`)
      if (!rangeOf(it.number))
        refuse(
          it,
          `${it.name} has the number ${it.number}, which ${fullName} does not offer to extensions`,
        )
    }
    checkUnique(
      fields,
      (it) => it.number,
      (it, earlier) =>
        `${it.name} and ${earlier.name} both extend ${fullName} with the number ${it.number}`,
    )
  }
}
