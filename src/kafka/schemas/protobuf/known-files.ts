/**
 * The files that a schema may import without a reference. The library has those of
 * `google/protobuf`. For the others, the tables below list the types as they are on the wire.
 */
import * as wkt from '@bufbuild/protobuf/wkt'
import { readDescriptor } from './read-descriptor.ts'
import { readText } from './read-text.ts'
import type { File } from './tree.ts'

export const DESCRIPTOR_PROTO = 'google/protobuf/descriptor.proto'

const FROM_THE_LIBRARY = [
  wkt.file_google_protobuf_any,
  wkt.file_google_protobuf_api,
  wkt.file_google_protobuf_cpp_features,
  wkt.file_google_protobuf_descriptor,
  wkt.file_google_protobuf_duration,
  wkt.file_google_protobuf_empty,
  wkt.file_google_protobuf_field_mask,
  wkt.file_google_protobuf_go_features,
  wkt.file_google_protobuf_java_features,
  wkt.file_google_protobuf_source_context,
  wkt.file_google_protobuf_struct,
  wkt.file_google_protobuf_timestamp,
  wkt.file_google_protobuf_type,
  wkt.file_google_protobuf_wrappers,
]

/** Each part names a type and then its fields. The numbers count from `first`. */
function fields(parts: string, first = 1): string {
  const all = parts.split(', ').flatMap((part) => {
    const [type = '', ...names] = part.split(' ')
    return names.map(
      (name) => `${type.endsWith('[]') ? `repeated ${type.slice(0, -2)}` : type} ${name}`,
    )
  })
  return all.map((it, index) => `${it} = ${first + index};`).join('')
}

function message(name: string, parts: string, more = ''): string {
  return `message ${name} {${fields(parts)}${more}}`
}

/** The values count from 0. */
function enumeration(name: string, values: string): string {
  return `enum ${name} {${values
    .split(' ')
    .map((it, index) => `${it} = ${index};`)
    .join('')}}`
}

function using(name: string): string {
  return `import "google/protobuf/${name}.proto";`
}

const META_NUMBER = 1088
const META_OPTIONS = {
  File: 'file',
  Message: 'message',
  Field: 'field',
  Enum: 'enum',
  EnumValue: 'enum_value',
}

/** The folder of a file is its package. */
const OTHERS: Readonly<Record<string, string>> = {
  'google/type/calendar_period': enumeration(
    'CalendarPeriod',
    'CALENDAR_PERIOD_UNSPECIFIED DAY WEEK FORTNIGHT MONTH QUARTER HALF YEAR',
  ),
  'google/type/color':
    using('wrappers') + message('Color', 'float red green blue, protobuf.FloatValue alpha'),
  'google/type/date': message('Date', 'int32 year month day'),
  'google/type/datetime':
    using('duration') +
    message(
      'DateTime',
      'int32 year month day hours minutes seconds nanos',
      `oneof time_offset {${fields('protobuf.Duration utc_offset, TimeZone time_zone', 8)}}`,
    ) +
    message('TimeZone', 'string id version'),
  'google/type/dayofweek': enumeration(
    'DayOfWeek',
    'DAY_OF_WEEK_UNSPECIFIED MONDAY TUESDAY WEDNESDAY THURSDAY FRIDAY SATURDAY SUNDAY',
  ),
  'google/type/decimal': message('Decimal', 'string value'),
  'google/type/expr': message('Expr', 'string expression title description location'),
  'google/type/fraction': message('Fraction', 'int64 numerator denominator'),
  'google/type/interval':
    using('timestamp') + message('Interval', 'protobuf.Timestamp start_time end_time'),
  'google/type/latlng': message('LatLng', 'double latitude longitude'),
  'google/type/money': message('Money', 'string currency_code, int64 units, int32 nanos'),
  'google/type/month': enumeration(
    'Month',
    'MONTH_UNSPECIFIED JANUARY FEBRUARY MARCH APRIL MAY JUNE JULY AUGUST SEPTEMBER OCTOBER NOVEMBER DECEMBER',
  ),
  'google/type/phone_number': `message PhoneNumber {
    ${message('ShortCode', 'string region_code number')}
    oneof kind {${fields('string e164_number, ShortCode short_code')}} ${fields('string extension', 3)}}`,
  'google/type/postal_address': message(
    'PostalAddress',
    'int32 revision, string region_code language_code postal_code sorting_code administrative_area locality sublocality, string[] address_lines recipients, string organization',
  ),
  'google/type/quaternion': message('Quaternion', 'double x y z w'),
  'google/type/timeofday': message('TimeOfDay', 'int32 hours minutes seconds nanos'),
  'confluent/type/decimal': message('Decimal', 'bytes value, uint32 precision, int32 scale'),
  'confluent/type/variant': message('Variant', 'bytes metadata value'),
  // Python's and JavaScript's clients have shipped the decimal under this path.
  'confluent/types/decimal': 'import public "confluent/type/decimal.proto";',
  'confluent/meta':
    using('descriptor') +
    message('Meta', 'string doc, map<string,string> params, string[] tags, Rule[] rules') +
    message('Rule', 'string name doc expr sql') +
    Object.entries(META_OPTIONS)
      .map(
        ([kind, name]) =>
          `extend google.protobuf.${kind}Options {Meta ${name}_meta = ${META_NUMBER};}`,
      )
      .join(''),
}

/** By the name of the import. Each call reads the file anew. */
export const KNOWN_FILES: ReadonlyMap<string, () => File> = new Map([
  ...FROM_THE_LIBRARY.map(
    ({ proto }) => [proto.name, () => readDescriptor(proto.name, proto)] as const,
  ),
  ...Object.entries(OTHERS).map(([path, types]) => {
    const name = `${path}.proto`
    const head = `syntax = "proto3"; package ${path.split('/').slice(0, -1).join('.')};`
    return [name, () => readText(name, head + types)] as const
  }),
])
