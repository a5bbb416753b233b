/**
 * Works out how fields and enums behave and are encoded, such as presence and packing. An edition
 * says it with the option `features`, and proto2 and proto3 with their syntax and labels
 * (protobuf.dev/editions/features). Only for linked files.
 */
import { present } from '#foundation/base'
import { familyOf } from './scalars.ts'
import { indexOf, isEdition, isMapEntry, messageOf, placeOf, standardOption } from './tree.ts'
import type { Enum, Field, File, Label, Options } from './tree.ts'

const PROTO3 = {
  field_presence: 'IMPLICIT',
  enum_type: 'OPEN',
  repeated_field_encoding: 'PACKED',
  utf8_validation: 'VERIFY',
  message_encoding: 'LENGTH_PREFIXED',
  json_format: 'ALLOW',
}
const PROTO2 = {
  ...PROTO3,
  field_presence: 'EXPLICIT',
  enum_type: 'CLOSED',
  repeated_field_encoding: 'EXPANDED',
  utf8_validation: 'NONE',
  json_format: 'LEGACY_BEST_EFFORT',
}
const EDITION = { ...PROTO3, field_presence: 'EXPLICIT' }
const DEFAULTS = { proto2: PROTO2, proto3: PROTO3, 2023: EDITION, 2024: EDITION }

export type Feature = keyof typeof PROTO3

/** The value that these options themselves give to a feature, such as `IMPLICIT`. */
export function ownFeature(options: Options, feature: Feature): string | undefined {
  const features = standardOption(options, 'features')
  for (const [{ name, type }, [value]] of features instanceof Map ? features : []) {
    if (name !== feature || type.target?.kind !== 'enum') continue
    return indexOf(type.target.values).byNumber.get(Number(value))?.name
  }
  return undefined
}

/** The value of a feature for an element of the file. */
export function featureOf(file: File, { options }: { options: Options }, feature: Feature): string {
  const given = ownFeature(options, feature) ?? ownFeature(file.options, feature)
  return (isEdition(file) ? given : undefined) ?? DEFAULTS[file.syntax][feature]
}

export function fileOf(field: Field): File {
  return present(field.file, 'the file of a linked field')
}

function has(field: Field, feature: Feature, value: string): boolean {
  return featureOf(fileOf(field), field, feature) === value
}

/** The label that the field has, or in an edition the one that its features stand for. */
export function effectiveLabel(field: Field): Label {
  if (field.label !== '' || field.oneof || !isEdition(fileOf(field))) return field.label
  if (has(field, 'field_presence', 'LEGACY_REQUIRED')) return 'required'
  return has(field, 'field_presence', 'EXPLICIT') ? 'optional' : ''
}

/** Whether a record tells a field that is not set from one that is set to zero. */
export function hasPresence(field: Field): boolean {
  if (field.label !== '') return field.label !== 'repeated'
  if (field.oneof ?? field.extendee ?? messageOf(field)) return true
  return !has(field, 'field_presence', 'IMPLICIT')
}

export function canBePacked(field: Field): boolean {
  return field.label === 'repeated' && !messageOf(field) && familyOf(field) !== 'bytes'
}

export function isPacked(field: Field): boolean {
  if (!canBePacked(field)) return false
  const option = standardOption(field.options, 'packed')
  return option === undefined ? has(field, 'repeated_field_encoding', 'PACKED') : option === 1n
}

/** Whether the field's message stands between two tags, as a group does, and not after its length. */
export function isDelimited(field: Field): boolean {
  const type = messageOf(field)
  if (field.isGroup || type === undefined) return field.isGroup
  const isOfMap = isMapEntry(type) || (field.owner !== undefined && isMapEntry(field.owner))
  return !isOfMap && has(field, 'message_encoding', 'DELIMITED')
}

export function verifiesUtf8(field: Field): boolean {
  return has(field, 'utf8_validation', 'VERIFY')
}

/** A closed enum holds only the numbers that it lists. */
export function isClosed(type: Enum): boolean {
  return featureOf(placeOf(type).file, type, 'enum_type') === 'CLOSED'
}
