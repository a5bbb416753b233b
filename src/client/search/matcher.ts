/**
 * Tests records against a search filter. The matcher decodes nothing itself, and asks for a decoded
 * key or value only when the stored bytes do not decide the match. Does no I/O.
 */
import { lossyText, numberOf, partOf, unescapeJson } from '../decoding/index.ts'
import type { LineRecord, Part, Shown } from '../decoding/index.ts'
import { shapeOf } from './avro-shape.ts'
import { documentOf, fieldTest, kindsAt, valuesAt } from './field.ts'
import type { Filter, Named, PathsSeen } from './filter.ts'
import { scannerOf } from './scan.ts'
import type { MayHaveText } from './scan.ts'
import { equalTo, finderOf, hasBytes, parseShownHex } from './text.ts'

/**
 * Decodes a part of a record. Null: it is shown as it is stored. `undecoded`: it needs a schema that
 * the caller does not have, or that does not fit.
 */
export type Decode = (record: LineRecord, part: Part) => Shown | null | 'undecoded'

type Show = (part: Part) => Shown | 'plain' | 'undecoded'

/** Null: it depends on a key or value that could not be decoded. */
export type Verdict = boolean | null

type Condition = (record: LineRecord, show: Show) => Verdict

const PARTS = ['key', 'value'] as const

export class Matcher {
  readonly paths: PathsSeen = Object.create(null) as PathsSeen
  /** The cheapest first. */
  readonly #conditions: Condition[] = []
  readonly #scanner: ReturnType<typeof scannerOf> | null
  #mayHaveText: MayHaveText = () => true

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
    if (text) conditions.push(hasText(text, (it) => this.#mayHaveText(it), showsHex, ignoresCase))
    this.#scanner = text ? scannerOf(text, ignoresCase) : null
  }

  /** Makes judging the records of this batch faster. It changes no verdict. */
  scan(records: readonly LineRecord[]): void {
    if (this.#scanner !== null) this.#mayHaveText = this.#scanner(records)
  }

  /** Decodes each part at most once. */
  judge(record: LineRecord, decode: Decode): Verdict {
    let key: ReturnType<Show> | undefined
    let value: ReturnType<Show> | undefined
    const showOnce: Show = (part) =>
      part === 'key'
        ? (key ??= (record.key && decode(record, part)) ?? 'plain')
        : (value ??= (record.value && decode(record, part)) ?? 'plain')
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
  const isInteger = /^-?\d+$/.test(wanted)
  return ({ key }, show) => {
    if (isStored(key)) return true
    // A large number may not be shown as one: its bytes could be anything, even a frame.
    if (isInteger && key && numberOf(key.length === 4 ? 'int' : 'long', key)?.text === wanted)
      return true
    const shown = show('key')
    if (shown === 'undecoded') return null
    if (shown === 'plain') return false
    if (isWanted(shown.text)) return true
    // A schema shows a string in quotes, which nobody should have to type.
    const document = documentOf(shown.text, shapeOf(shown.codec))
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
        : documentOf(shown.text, shapeOf(shown.codec))
    if (document === null) return null
    const { root, shape } = document
    try {
      return tests.every(([path, test]) => {
        const values = valuesAt(root, path, shape)
        // Clues leave few records to decode, and those may all lack an optional field.
        paths[path] ||=
          values.length > 0 || (shape !== undefined && kindsAt(shape, path).length > 0)
        return test(document, values)
      })
    } catch (error) {
      // Arrays can be nested deeper than the stack is.
      if (error instanceof RangeError) return null
      throw error
    }
  }
}

function hasText(
  wanted: string,
  mayHaveText: MayHaveText,
  showsHex: boolean,
  ignoresCase?: boolean,
): Condition {
  const finder = finderOf(wanted, ignoresCase)
  const hex = parseShownHex(ignoresCase ? wanted.trim().toLowerCase() : wanted.trim())
  const isInText = (text: string): boolean =>
    finder.test(text) || (/\\[u/]/.test(text) && finder.test(unescapeJson(text)))
  const isStored = (bytes: Uint8Array | null): boolean =>
    bytes !== null && mayHaveText(bytes) && isInText(lossyText(bytes))
  const isInHex = (bytes: Uint8Array | null, isHex = false): boolean =>
    hex !== null && bytes !== null && hasBytes(bytes, hex) && (isHex || isBinary(lossyText(bytes)))
  return (record, show) => {
    if (isStored(record.key) || isStored(record.value)) return true
    if (
      record.headers.some(({ key, value }) => finder.test(key) || isStored(value) || isInHex(value))
    )
      return true
    let verdict: Verdict = false
    for (const part of PARTS) {
      const shown = show(part)
      const decoded = typeof shown === 'object' ? shown : null
      if (decoded && isInText(decoded.text)) return true
      // What a schema decodes is not shown as hex, so `42` must not find its byte 0x42.
      if (!decoded?.codec && isInHex(partOf(record, part), showsHex && part === 'value'))
        return true
      if (shown === 'undecoded') verdict = null
    }
    return verdict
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
