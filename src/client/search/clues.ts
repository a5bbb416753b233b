/**
 * Excludes Avro records from a search without decoding them. Avro stores a string as UTF-8 and an
 * integer as a zigzag varint, so a record that lacks the encoded bytes of the wanted value cannot
 * have that value in a field. Pure.
 */
import { frameOf, lossyText } from '../decoding/index.ts'
import type { Codec, LineRecord, SchemaId } from '../decoding/index.ts'
import { shapeOf } from './avro-shape.ts'
import { kindsAt } from './field.ts'
import type { Filter } from './filter.ts'
import type { Decode, Matcher, Verdict } from './matcher.ts'
import { finderOf, hasBytes } from './text.ts'

/** A value that matches contains the text or the bytes. With neither, no value matches. */
export interface Clue {
  readonly text?: string | undefined
  readonly bytes?: readonly number[] | undefined
}

/** One clue for each field of the filter that has one in this codec's schema. */
export function cluesOf({ fields = [] }: Filter, codec: Codec): Clue[] {
  const shape = shapeOf(codec)
  if (shape === undefined) return []
  return fields.flatMap(({ name, value }) => {
    // U+FFFD can stand for any bytes that are no UTF-8.
    if (!value || /^null$|\ufffd/i.test(value)) return []
    const kinds = kindsAt(shape, name)
    const hasIntegers = kinds.includes('integer') && /^-?\d/.test(value)
    if (kinds.includes('other') || (hasIntegers && !/^-?\d{1,19}$/.test(value))) return []
    return {
      text: kinds.includes('string') ? value : undefined,
      bytes: hasIntegers ? varintOf(BigInt(value)) : undefined,
    }
  })
}

function varintOf(value: bigint): number[] {
  const bytes = []
  let rest = value < 0n ? -2n * value - 1n : 2n * value
  for (; rest >= 128n; rest >>= 7n) bytes.push(Number(rest & 127n) | 128)
  return [...bytes, Number(rest)]
}

/** Tells whether a value with that schema is worth decoding. */
export function clueTest(
  clues: readonly Clue[],
  ignoresCase?: boolean,
): (value: Uint8Array) => boolean {
  const tests = clues.map(({ text, bytes }) => {
    const finder = text === undefined ? null : finderOf(text, ignoresCase)
    return (value: Uint8Array) =>
      (bytes !== undefined && hasBytes(value, bytes)) || finder?.test(lossyText(value)) === true
  })
  return (value) => tests.every((test) => test(value))
}

/** For a caller that decodes by itself: judges as the matcher does, with the clues of each schema that has fitted a value. */
export function judgeByClues(
  matcher: Matcher,
  filter: Filter,
): (record: LineRecord, decode: Decode) => Verdict {
  const tests = new Map<SchemaId | undefined, (value: Uint8Array) => boolean>()
  return (record, decode) => {
    const id = frameOf(record, 'value')?.id
    const mayMatch = tests.get(id)
    if (mayMatch)
      return record.value !== null && !mayMatch(record.value)
        ? false
        : matcher.judge(record, decode)
    return matcher.judge(record, (_, part) => {
      const shown = decode(record, part)
      if (part === 'value' && shown !== 'undecoded' && shown?.codec)
        tests.set(id, clueTest(cluesOf(filter, shown.codec), filter.ignoresCase))
      return shown
    })
  }
}
