/**
 * A JSON parser for the text of schemas. `JSON.parse` rounds large numbers, moves keys such as "1"
 * to the front, and rejects comments. Here a number keeps its digits and an object is a `Map`.
 */
import { createScanner, printParseErrorCode, visit } from 'jsonc-parser'

import { InvalidSchema, NESTING_MAX } from './format.ts'

export type Json = null | boolean | string | JsonNumber | JsonArray | JsonObject
export type JsonArray = readonly Json[]
export type JsonObject = ReadonlyMap<string, Json>

export class JsonNumber {
  /** As it was written. */
  readonly text: string

  constructor(text: string) {
    this.text = text
  }

  /** The nearest double. */
  get value(): number {
    return Number(this.text)
  }

  /** Whether it was written without a fraction and an exponent. */
  get isInteger(): boolean {
    return !/[.e]/i.test(this.text)
  }
}

export function isJsonObject(value: Json | undefined): value is JsonObject {
  return value instanceof Map
}

export function isJsonArray(value: Json | undefined): value is JsonArray {
  return Array.isArray(value)
}

/** An Avro record within another takes three levels. The fourth leaves room for defaults. */
const LEVELS_MAX = 4 * NESTING_MAX

const SYNTAX_ERRORS: Readonly<Record<string, string>> = {
  PropertyNameExpected: 'a key in double quotes',
  ValueExpected: 'a value',
  ColonExpected: 'a colon',
  CommaExpected: 'a comma',
  CloseBraceExpected: 'a closing brace',
  CloseBracketExpected: 'a closing bracket',
  EndOfFileExpected: 'the end of the text',
  InvalidCommentToken: 'no comment',
  UnexpectedEndOfComment: 'the end of the comment',
  UnexpectedEndOfString: 'a closing quote on the same line',
  UnexpectedEndOfNumber: 'a whole number after the point or the exponent',
  InvalidUnicode: 'four hexadecimal digits after \\u',
  InvalidEscapeCharacter: 'one of "\\/bfnrtu after a backslash',
  InvalidCharacter: 'an escape in place of a control character',
}

/**
 * A repeated key keeps its first place and its last value, as in Jackson, which reads the schemas
 * of Java's clients. Throws {@link InvalidSchema}.
 *
 * `isRecord` says that the text is data. That may be nested deeper, and must lose no value to a
 * repeated key.
 */
export function readJson(text: string, { allowsComments = false, isRecord = false } = {}): Json {
  if (text.startsWith('\uFEFF')) {
    throw new InvalidSchema('it begins with a byte order mark, which JSON does not allow')
  }
  const usual = isRecord ? new UsualJson(text).read() : undefined
  if (usual !== undefined) return usual
  const outermost: Json[] = []
  const open: (Json[] | Map<string, Json>)[] = [outermost]
  const repeated: [key: string, earlier: Json, later: Json][] = []
  let key = ''
  const add = (value: Json): void => {
    const parent = open.at(-1)
    if (!(parent instanceof Map)) return void parent?.push(value)
    if (isRecord && parent.has(key)) repeated.push([key, parent.get(key) ?? null, value])
    parent.set(key, value)
  }
  const begin = (value: Json[] | Map<string, Json>): void => {
    if (!isRecord && open.length > LEVELS_MAX) {
      throw new InvalidSchema(`its JSON is nested too deeply: allowed are ${LEVELS_MAX} levels`)
    }
    add(value)
    open.push(value)
  }
  visit(
    text,
    {
      onObjectBegin: () => begin(new Map()),
      onArrayBegin: () => begin([]),
      onObjectEnd: () => void open.pop(),
      onArrayEnd: () => void open.pop(),
      onObjectProperty: (name) => void (key = name),
      onLiteralValue: (value: string | number | boolean | null, start, length) =>
        add(typeof value === 'number' ? new JsonNumber(text.slice(start, start + length)) : value),
      onError(code, start, length, line, column) {
        const found = length === 0 ? 'the end' : text.slice(start, start + Math.min(length, 40))
        const expected = SYNTAX_ERRORS[printParseErrorCode(code)] ?? 'a key or a value'
        throw new InvalidSchema(
          `it is not JSON: line ${line + 1}, column ${column + 1} has ${found}, expected is ${expected}`,
        )
      },
    },
    { disallowComments: !allowsComments },
  )
  const lost = repeated.find(([, earlier, later]) => printJson(earlier) !== printJson(later))
  if (lost) throw new InvalidSchema(`it has two values for the key ${quote(lost[0])}`)
  return outermost[0] ?? null
}

const NUMBER = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/y
const WORDS = [true, false, null].map((value) => ({ value, text: String(value) }))
const [SPACE, TAB, NEWLINE, RETURN] = [0x20, 0x09, 0x0a, 0x0d]
const [QUOTE, BACKSLASH, COMMA, COLON] = [0x22, 0x5c, 0x2c, 0x3a]
const [ARRAY_BEGIN, ARRAY_END, OBJECT_BEGIN, OBJECT_END] = [0x5b, 0x5d, 0x7b, 0x7d]

/**
 * Reads records several times faster than the library. Its methods give undefined for an error, a
 * repeated key or deep nesting, and leave those to the library.
 */
class UsualJson {
  readonly #text: string
  #at = 0

  constructor(text: string) {
    this.#text = text
  }

  read(): Json | undefined {
    const value = this.#value(0)
    return this.#peek() < 0 ? value : undefined
  }

  #value(depth: number): Json | undefined {
    if (this.#skip(QUOTE)) return this.#string()
    if (depth > NESTING_MAX) return undefined
    if (this.#skip(OBJECT_BEGIN)) return this.#object(depth + 1)
    if (this.#skip(ARRAY_BEGIN)) return this.#array(depth + 1)
    const start = this.#at
    NUMBER.lastIndex = start
    if (NUMBER.test(this.#text)) {
      this.#at = NUMBER.lastIndex
      return new JsonNumber(this.#text.slice(start, this.#at))
    }
    const word = WORDS.find(({ text }) => this.#text.startsWith(text, start))
    this.#at += word?.text.length ?? 0
    return word?.value
  }

  #object(depth: number): JsonObject | undefined {
    const object = new Map<string, Json>()
    if (this.#skip(OBJECT_END)) return object
    do {
      const key = this.#skip(QUOTE) ? this.#string() : undefined
      if (key === undefined || !this.#skip(COLON)) return undefined
      const value = this.#value(depth)
      if (value === undefined || object.size === object.set(key, value).size) return undefined
    } while (this.#skip(COMMA))
    return this.#skip(OBJECT_END) ? object : undefined
  }

  #array(depth: number): JsonArray | undefined {
    const array: Json[] = []
    if (this.#skip(ARRAY_END)) return array
    do {
      const value = this.#value(depth)
      if (value === undefined) return undefined
      array.push(value)
    } while (this.#skip(COMMA))
    return this.#skip(ARRAY_END) ? array : undefined
  }

  /** Begins after the opening quote. */
  #string(): string | undefined {
    const text = this.#text
    const start = this.#at
    let hasEscapes = false
    for (let at = start; at < text.length; at++) {
      const code = text.charCodeAt(at)
      if (code === QUOTE) {
        this.#at = at + 1
        return hasEscapes ? unquote(text.slice(start - 1, at + 1)) : text.slice(start, at)
      }
      if (code < SPACE) break
      if (code === BACKSLASH) {
        hasEscapes = true
        at += 1
      }
    }
    return undefined
  }

  /** Passes white space, and then this character if it is next. */
  #skip(code: number): boolean {
    if (this.#peek() !== code) return false
    this.#at += 1
    return true
  }

  /** Passes white space. Returns the next character, or -1 at the end. */
  #peek(): number {
    for (; this.#at < this.#text.length; this.#at++) {
      const code = this.#text.charCodeAt(this.#at)
      if (code !== SPACE && code !== TAB && code !== NEWLINE && code !== RETURN) return code
    }
    return -1
  }
}

function unquote(json: string): string | undefined {
  try {
    return JSON.parse(json) as string
  } catch {
    // An escape is invalid.
    return undefined
  }
}

/** `Format.isLongerThan` for JSON. It leaves errors to {@link readJson}. */
export function isJsonLongerThan(text: string, lengthMax: number): boolean {
  const scanner = createScanner(text, true)
  let length = 0
  while (scanner.getPosition() < text.length && length <= lengthMax) {
    scanner.scan()
    length += scanner.getTokenLength()
  }
  return length > lengthMax
}

export interface JsonStyle {
  /** By UTF-16 code units, at every level. */
  readonly sortsKeys?: boolean
  /** Without it, a number is printed as it was written. */
  readonly spellNumber?: (number: JsonNumber) => string
}

/** Without white space, and with the escapes of Jackson. */
export function printJson(value: Json, style: JsonStyle = {}): string {
  const parts: string[] = []
  const print = (item: Json): void => {
    if (typeof item === 'string') parts.push(quote(item))
    else if (item instanceof JsonNumber) parts.push(style.spellNumber?.(item) ?? item.text)
    else if (isJsonArray(item)) {
      parts.push('[')
      for (const [index, element] of item.entries()) {
        if (index > 0) parts.push(',')
        print(element)
      }
      parts.push(']')
    } else if (isJsonObject(item)) {
      const keys = [...item.keys()]
      parts.push('{')
      for (const [index, key] of (style.sortsKeys ? keys.toSorted() : keys).entries()) {
        parts.push(index > 0 ? ',' : '', quote(key), ':')
        print(item.get(key) ?? null)
      }
      parts.push('}')
    } else parts.push(String(item))
  }
  print(value)
  return parts.join('')
}

/** Jackson writes the digits of an escape in upper case. */
function quote(text: string): string {
  const quoted = JSON.stringify(text)
  if (!quoted.includes('\\u')) return quoted
  return quoted.replaceAll(/\\(?:u(.{4})|.)/g, (escape, digits?: string) =>
    digits === undefined ? escape : `\\u${digits.toUpperCase()}`,
  )
}
