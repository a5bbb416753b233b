/** The fifteen scalar types, and their values as text. */
import { isUtf8 } from './strings.ts'
import { indexOf } from './tree.ts'
import type { Field, Literal, Scalar } from './tree.ts'

interface ScalarType {
  /** `FieldDescriptorProto.Type` */
  readonly code: number
  /** Types of one family can replace each other (protobuf.dev/programming-guides/proto3/#updating). */
  readonly family: string
  readonly range?: readonly [min: bigint, max: bigint]
}

const INT32 = [-(2n ** 31n), 2n ** 31n - 1n] as const
const INT64 = [-(2n ** 63n), 2n ** 63n - 1n] as const
const UINT32 = [0n, 2n ** 32n - 1n] as const
const UINT64 = [0n, 2n ** 64n - 1n] as const

const TYPES = {
  double: { code: 1, family: 'double' },
  float: { code: 2, family: 'float' },
  int64: { code: 3, family: 'varint', range: INT64 },
  uint64: { code: 4, family: 'varint', range: UINT64 },
  int32: { code: 5, family: 'varint', range: INT32 },
  fixed64: { code: 6, family: 'fixed64', range: UINT64 },
  fixed32: { code: 7, family: 'fixed32', range: UINT32 },
  bool: { code: 8, family: 'varint', range: [0n, 1n] },
  string: { code: 9, family: 'bytes' },
  bytes: { code: 12, family: 'bytes' },
  uint32: { code: 13, family: 'varint', range: UINT32 },
  sfixed32: { code: 15, family: 'fixed32', range: INT32 },
  sfixed64: { code: 16, family: 'fixed64', range: INT64 },
  sint32: { code: 17, family: 'zigzag', range: INT32 },
  sint64: { code: 18, family: 'zigzag', range: INT64 },
} as const

export type ScalarName = keyof typeof TYPES
export const SCALARS: ReadonlyMap<string, ScalarType> = new Map(Object.entries(TYPES))

/** For a field that is no message. An enum is written like an `int32`. */
export function scalarNameOf({ type }: Field): ScalarName {
  return type.target === undefined ? (type.name as ScalarName) : 'int32'
}

export function familyOf(field: Field): string {
  return TYPES[scalarNameOf(field)].family
}

/** Decimal, octal or hexadecimal. */
export function integerOf(word: string): bigint | undefined {
  const [, sign, digits] = /^(-?)(0[xX][\da-fA-F]+|0[0-7]*|[1-9]\d*)$/.exec(word) ?? []
  if (digits === undefined) return undefined
  const size = BigInt(digits.replace(/^0(?=\d)/, '0o'))
  return sign === '-' ? -size : size
}

export function floatOf(word: string): number | undefined {
  const sign = word.startsWith('-') ? -1 : 1
  const size = word.replace(/^-/, '').toLowerCase()
  if (size === 'inf' || size === 'infinity') return sign * Infinity
  if (size === 'nan') return Number.NaN
  const integer = integerOf(size)
  if (integer !== undefined) return sign * Number(integer)
  const isFloat = /^(\d+(\.\d*)?|\.\d+)(e[+-]?\d+)?f?$/.test(size)
  return isFloat ? sign * Number.parseFloat(size) : undefined
}

/** Undefined if a field of this type cannot hold it. */
export function scalarOf(field: Field, literal: Literal): Scalar | undefined {
  const name = scalarNameOf(field)
  if (literal.kind === 'string') {
    const fits = name === 'bytes' || (name === 'string' && isUtf8(literal.bytes))
    return fits ? literal.bytes : undefined
  }
  if (literal.kind !== 'word') return undefined
  const { text } = literal
  if (name === 'double' || name === 'float') {
    const value = floatOf(text)
    return name === 'float' && value !== undefined ? Math.fround(value) : value
  }
  if (name === 'bool' && /^(t|[tT]rue)$/.test(text)) return 1n
  if (name === 'bool' && /^(f|[fF]alse)$/.test(text)) return 0n
  const { target } = field.type
  const named = target?.kind === 'enum' ? indexOf(target.values).byName.get(text) : undefined
  if (named !== undefined) return BigInt(named.number)
  const value = integerOf(text)
  const range = SCALARS.get(name)?.range
  return value !== undefined && range && value >= range[0] && value <= range[1] ? value : undefined
}

/** The one way in which a value is written. */
export function literalOf(field: Field, value: Scalar): Literal {
  if (typeof value === 'object') return { kind: 'string', bytes: value }
  const { name, target } = field.type
  if (typeof value === 'number') return word(floatText(value, name === 'float'))
  if (target?.kind !== 'enum') return word(String(name === 'bool' ? value !== 0n : value))
  return word(indexOf(target.values).byNumber.get(Number(value))?.name ?? String(value))
}

export function word(text: string): Literal {
  return { kind: 'word', text }
}

/** As protoc writes it: C's `%g`, with more digits only if the value needs them. */
export function floatText(value: number, isSingle: boolean): string {
  if (Number.isNaN(value)) return 'nan'
  if (!Number.isFinite(value)) return value > 0 ? 'inf' : '-inf'
  if (Object.is(value, -0)) return '-0'
  const [few, all] = isSingle ? [6, 9] : [15, 17]
  const rounded = Number(value.toPrecision(few))
  const precision = (isSingle ? Math.fround(rounded) : rounded) === value ? few : all
  const [digits = '', exponentText] = value.toExponential(precision - 1).split('e')
  const exponent = Number(exponentText)
  const short = (text: string): string => (text.includes('.') ? text.replace(/\.?0*$/, '') : text)
  if (exponent >= -4 && exponent < precision) return short(value.toPrecision(precision))
  return `${short(digits)}e${exponent < 0 ? '-' : '+'}${String(Math.abs(exponent)).padStart(2, '0')}`
}
