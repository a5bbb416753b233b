/**
 * Parses the elements of an RE2 pattern that match one character, or a position between two
 * characters (an anchor).
 */
import { asciiClass, CharClass, ignoringCase, unicodeClass } from './char-class.ts'
import type { CharTest } from './char-class.ts'

/** Matches no character, but demands something of its place, as `^` and `\b` do. */
export type Anchor = (text: string, position: number) => boolean

const CODE_POINT_LAST = 0x10_ff_ff
const NEWLINE = 10
const CONTROL_CODES: Readonly<Record<string, number>> = { a: 7, t: 9, n: 10, v: 11, f: 12, r: 13 }

const isWord = (character = ''): boolean => /\w/.test(character)
const isBoundary: Anchor = (text, at) => isWord(text[at - 1]) !== isWord(text[at])
const isNoBoundary: Anchor = (text, at) => !isBoundary(text, at)
const isTextStart: Anchor = (_, at) => at === 0
const isTextEnd: Anchor = (text, at) => at === text.length
const isLineStart: Anchor = (text, at) => at === 0 || text[at - 1] === '\n'
const isLineEnd: Anchor = (text, at) => at === text.length || text[at] === '\n'

export class Re2Reader {
  /** In force here: `i` ignores case, `m` lets `^` and `$` match at lines, `s` lets `.` match `\n`. */
  flags: ReadonlySet<string> = new Set()
  readonly #pattern: string
  #position = 0

  constructor(pattern: string) {
    this.#pattern = pattern
  }

  get isAtEnd(): boolean {
    return this.#position === this.#pattern.length
  }

  /** Moves past what the sticky expression matches here, if it does. */
  take(token: RegExp): RegExpExecArray | null {
    token.lastIndex = this.#position
    const match = token.exec(this.#pattern)
    if (match !== null) this.#position = token.lastIndex
    return match
  }

  anchor(): Anchor | null {
    if (this.take(/\^/y) !== null) return this.flags.has('m') ? isLineStart : isTextStart
    if (this.take(/\$/y) !== null) return this.flags.has('m') ? isLineEnd : isTextEnd
    if (this.take(/\\A/y) !== null) return isTextStart
    if (this.take(/\\z/y) !== null) return isTextEnd
    if (this.take(/\\b/y) !== null) return isBoundary
    return this.take(/\\B/y) === null ? null : isNoBoundary
  }

  literal(character: string): CharClass {
    return new CharClass([this.#range(character.codePointAt(0) ?? 0)])
  }

  /** Reads a class or a single character. Throws SyntaxError. */
  charClass(): CharClass {
    if (this.take(/\./y) !== null) {
      return new CharClass(this.flags.has('s') ? [] : [(code) => code === NEWLINE], true)
    }
    const opening = this.take(/\[(\^?)/y)
    if (opening === null) return new CharClass([this.#escapedClass() ?? this.#range(this.#code())])
    const tests: CharTest[] = []
    // A ] in the first place stands for itself.
    do tests.push(this.#posixClass() ?? this.#escapedClass() ?? this.#rangeInClass())
    while (this.take(/\]/y) === null)
    return new CharClass(tests, opening[1] === '^')
  }

  #rangeInClass(): CharTest {
    const first = this.#code()
    const last = this.take(/-(?!\])/y) === null ? first : this.#code()
    if (last < first) throw new SyntaxError('it has a range that ends before it begins')
    return this.#range(first, last)
  }

  #posixClass(): CharTest | null {
    const match = this.take(/\[:(\^?)([^]*?):\]/y)
    if (match === null) return null
    const [token, caret, name] = match
    return this.#named(token, asciiClass(`[:${name}:]`), caret === '^')
  }

  #escapedClass(): CharTest | null {
    const perl = this.take(/\\[dswDSW]/y)?.[0]
    if (perl !== undefined) {
      return this.#named(perl, asciiClass(perl.toLowerCase()), perl !== perl.toLowerCase())
    }
    const unicode = this.take(/\\([pP])(?:([A-Z])|\{(\^?)(\w+)\})/y)
    if (unicode === null) return null
    const [token, letter, short, caret, long] = unicode
    return this.#named(
      token,
      unicodeClass(short ?? long ?? ''),
      (letter === 'P') !== (caret === '^'),
    )
  }

  #code(): number {
    const plain = this.take(/[^\\]/uy)?.[0] ?? this.take(/\\([^\dA-Za-z])/uy)?.[1]
    if (plain !== undefined) return plain.codePointAt(0) ?? 0
    const hex = this.take(/\\x(?:([\dA-Fa-f]{2})|\{([\dA-Fa-f]+)\})/y)
    if (hex !== null) {
      const code = Number.parseInt(hex[1] ?? hex[2] ?? '', 16)
      if (code > CODE_POINT_LAST) throw new SyntaxError('it has a \\x{…} beyond Unicode')
      return code
    }
    const octal = this.take(/\\(0[0-7]{0,2}|[1-7][0-7]{1,2})/y)?.[1]
    if (octal !== undefined) return Number.parseInt(octal, 8)
    const escape = this.take(/\\[^]?/y)?.[0]
    if (escape === undefined) throw new SyntaxError('it has a [ without a ]')
    const control = CONTROL_CODES[escape.slice(1)]
    if (control === undefined) throw new SyntaxError(`RE2 has no escape ${escape}`)
    return control
  }

  #range(first: number, last = first): CharTest {
    return this.#folded((code) => code >= first && code <= last)
  }

  /** Negates after folding, so that `(?i)\P{Lu}` matches neither `A` nor `a`. */
  #named(token: string, members: CharTest | null, isNegated: boolean): CharTest {
    if (members === null) throw new SyntaxError(`there is no class ${token}`)
    const test = this.#folded(members)
    return isNegated ? (code) => !test(code) : test
  }

  #folded(test: CharTest): CharTest {
    return this.flags.has('i') ? ignoringCase(test) : test
  }
}
