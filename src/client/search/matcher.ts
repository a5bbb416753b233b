/**
 * Judges records by a filter. It decodes nothing itself, and asks for a decoded key or value only
 * when the stored bytes do not settle the question. Pure.
 */
import { numberOf, unescapeJson } from '../decoding/index.ts'
import type { LineRecord, Part, Shown } from '../decoding/index.ts'
import { shapeOf } from './avro-shape.ts'
import { documentOf, fieldTest, valuesAt } from './field.ts'
import type { Filter, Named, PathsSeen } from './filter.ts'
import { equalTo, finderOf, hasBytes, lossyText, parseShownHex } from './text.ts'

/**
 * Decodes a part of a record. Null: it is shown as it is stored. `undecoded`: it needs a schema that
 * the caller does not have, or that does not fit.
 */
export type Decode = (record: LineRecord, part: Part) => Shown | null | 'undecoded'

type Show = (part: Part) => Shown | 'plain' | 'undecoded'

/** Null: it depends on a key or value that could not be decoded. */
export type Verdict = boolean | null

type Condition = (record: LineRecord, show: Show) => Verdict

export class Matcher {
  readonly paths: PathsSeen = Object.create(null) as PathsSeen
  /** The cheapest first. */
  readonly #conditions: Condition[] = []

  /** @param showsHex values are shown as hex even if they are text */
  constructor(filter: Filter, showsHex = false) {
    const { text, key, headers = [], fields = [], sinceMs, untilMs, ignoresCase } = filter
    const conditions = this.#conditions
    if ((sinceMs ?? untilMs) !== undefined) {
      // A record without a time has -1, and lies in no range.
      conditions.push(({ timestampMs: ms }) => ms >= (sinceMs ?? 0) && ms < (untilMs ?? Infinity))
    }
    conditions.push(...headers.map((header) => hasHeader(header, ignoresCase)))
    if (key !== undefined) conditions.push(hasKey(key, ignoresCase))
    if (fields.length > 0) conditions.push(hasFields(fields, this.paths, ignoresCase))
    if (text) conditions.push(hasText(text, showsHex, ignoresCase))
  }

  /** Decodes each part at most once. */
  judge(record: LineRecord, decode: Decode): Verdict {
    const shown: { [P in Part]?: ReturnType<Show> } = {}
    const showOnce: Show = (part) =>
      (shown[part] ??= (record[part] && decode(record, part)) ?? 'plain')
    let verdict: Verdict = true
    for (const condition of this.#conditions) {
      const holds = condition(record, showOnce)
      if (holds === false) return false
      if (holds === null) verdict = null
    }
    return verdict
  }
}

function hasHeader({ name, value }: Named, ignoresCase?: boolean): Condition {
  const isName = equalTo(name, ignoresCase)
  const isValue = value === undefined ? () => true : bytesEqualTo(value, ignoresCase)
  return ({ headers }) => headers.some((it) => isName(it.key) && isValue(it.value))
}

function hasKey(wanted: string, ignoresCase?: boolean): Condition {
  const isStored = bytesEqualTo(wanted, ignoresCase)
  const isWanted = equalTo(wanted, ignoresCase)
  const isValue = fieldTest('', wanted, ignoresCase)
  return ({ key }, show) => {
    if (isStored(key)) return true
    const shown = show('key')
    if (shown === 'undecoded') return null
    // A large number is not shown as one, because its bytes could be anything.
    if (shown === 'plain')
      return key !== null && numberOf(key.length === 4 ? 'int' : 'long', key)?.text === wanted
    if (isWanted(shown.text)) return true
    // A schema shows a string in quotes, which nobody should have to type.
    const document = documentOf(shown.text, shapeOf(shown.schema))
    if (document === null || Array.isArray(document.root)) return false
    return isValue(document, valuesAt(document.root, '', document.shape))
  }
}

function hasFields(fields: readonly Named[], paths: PathsSeen, ignoresCase?: boolean): Condition {
  const tests = fields.map(
    ({ name, value }) => [name, fieldTest(name, value, ignoresCase)] as const,
  )
  return ({ value }, show) => {
    if (value === null) return false
    const shown = show('value')
    if (shown === 'undecoded') return null
    const document =
      shown === 'plain'
        ? documentOf(lossyText(value))
        : documentOf(shown.text, shapeOf(shown.schema))
    if (document === null) return null
    try {
      return tests.every(([path, test]) => {
        const values = valuesAt(document.root, path, document.shape)
        paths[path] ||= values.length > 0
        return test(document, values)
      })
    } catch (error) {
      // Arrays can be nested deeper than the stack is.
      if (error instanceof RangeError) return null
      throw error
    }
  }
}

function hasText(wanted: string, showsHex: boolean, ignoresCase?: boolean): Condition {
  const finder = finderOf(wanted, ignoresCase)
  const hex = parseShownHex(ignoresCase ? wanted.trim().toLowerCase() : wanted.trim())
  const isInText = (text: string): boolean =>
    finder.test(text) || (/\\[u/]/.test(text) && finder.test(unescapeJson(text)))
  const isIn = (bytes: Uint8Array | null, isHex = false): boolean => {
    if (bytes === null) return false
    const text = lossyText(bytes)
    return isInText(text) || (hex !== null && (isHex || isBinary(text)) && hasBytes(bytes, hex))
  }
  return ({ key, value, headers }, show) => {
    if (isIn(key) || isIn(value, showsHex)) return true
    if (headers.some((it) => finder.test(it.key) || isIn(it.value))) return true
    const parts = [show('key'), show('value')]
    if (parts.some((it) => typeof it === 'object' && isInText(it.text))) return true
    return parts.includes('undecoded') ? null : false
  }
}

/** Compares bytes as they are shown: as text, or as hex if they are none. */
function bytesEqualTo(
  wanted: string,
  ignoresCase?: boolean,
): (bytes: Uint8Array | null) => boolean {
  const isWanted = equalTo(wanted, ignoresCase)
  const hex = parseShownHex(wanted.toLowerCase())
  return (bytes) => {
    if (bytes === null) return false
    const text = lossyText(bytes)
    return (
      isWanted(text) || (hex?.length === bytes.length && isBinary(text) && hasBytes(bytes, hex))
    )
  }
}

function isBinary(text: string): boolean {
  return text.startsWith('\0') || text.includes('\ufffd')
}
