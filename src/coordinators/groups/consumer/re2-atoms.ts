/** Reads the parts of RE2's syntax that match one character, or a place between two. */

/** 1 at the code of each ASCII character that belongs to it. */
export type CharacterSet = Uint8Array

export type Place = (name: string, position: number) => boolean

const ASCII_END = 128
const CASE_BIT = 0x20

export const ANY: CharacterSet = new Uint8Array(ASCII_END).fill(1)

const POSIX_CLASSES = new Map(
  Object.entries({
    alnum: /[\dA-Za-z]/,
    alpha: /[A-Za-z]/,
    ascii: /[^]/,
    blank: /[\t ]/,
    cntrl: /[^ -~]/,
    digit: /\d/,
    graph: /[!-~]/,
    lower: /[a-z]/,
    print: /[ -~]/,
    punct: /[!-/:-@[-`{-~]/,
    space: /\s/,
    upper: /[A-Z]/,
    word: /\w/,
    xdigit: /[\dA-Fa-f]/,
  }),
)
const CONTROL_CODES: Readonly<Record<string, number>> = { a: 7, t: 9, n: 10, v: 11, f: 12, r: 13 }

const isWord = (character = ''): boolean => /\w/.test(character)
const isBoundary: Place = (name, position) => isWord(name[position - 1]) !== isWord(name[position])

export class Re2Reader {
  ignoresCase = false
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

  place(): Place | null {
    if (this.take(/\^|\\A/y) !== null) return (_, position) => position === 0
    if (this.take(/\$|\\z/y) !== null) return (name, position) => position === name.length
    if (this.take(/\\b/y) !== null) return isBoundary
    return this.take(/\\B/y) === null ? null : (name, position) => !isBoundary(name, position)
  }

  literal(character: string): CharacterSet {
    const code = character.codePointAt(0) ?? 0
    return this.#range(code, code)
  }

  /** Reads a class or a single character. Throws SyntaxError. */
  characters(): CharacterSet {
    const opening = this.take(/\[(\^?)/y)
    if (opening === null) {
      const named = this.#escapedClass()
      if (named !== null) return named
      const code = this.#code()
      return this.#range(code, code)
    }
    const set = new Uint8Array(ASCII_END)
    // A ] in the first place stands for itself.
    do {
      const item = this.#posixClass() ?? this.#escapedClass() ?? this.#rangeInClass()
      for (let code = 0; code < ASCII_END; code++) if (item[code] === 1) set[code] = 1
    } while (this.take(/\]/y) === null)
    return negatedIf(opening[1] === '^', set)
  }

  #rangeInClass(): CharacterSet {
    const first = this.#code()
    const last = this.take(/-(?!\])/y) === null ? first : this.#code()
    if (last < first) throw new SyntaxError('it has a range that ends before it begins')
    return this.#range(first, last)
  }

  #posixClass(): CharacterSet | null {
    const match = this.take(/\[:(\^?)([a-z]+):\]/y)
    if (match === null) return null
    const members = POSIX_CLASSES.get(match[2] ?? '')
    if (members === undefined) throw new SyntaxError(`there is no class ${match[0]}`)
    return negatedIf(match[1] === '^', this.#setOf(members))
  }

  #escapedClass(): CharacterSet | null {
    const perl = this.take(/\\[dswDSW]/y)?.[0]
    if (perl !== undefined) return this.#setOf(new RegExp(perl))
    const unicode = this.take(/\\([pP])(?:([A-Z])|\{(\^?)(\w+)\})/y)
    if (unicode === null) return null
    const [token, letter, short, caret, long] = unicode
    const name = short ?? long ?? ''
    const property = name.length <= 2 || name === 'Any' ? name : `Script=${name}`
    let members
    try {
      members = new RegExp(`\\p{${property}}`, 'u')
    } catch (error) {
      throw error instanceof SyntaxError ? new SyntaxError(`there is no class ${token}`) : error
    }
    return negatedIf((letter === 'P') !== (caret === '^'), this.#setOf(members))
  }

  #code(): number {
    const plain = this.take(/[^\\]/uy)?.[0] ?? this.take(/\\([ -/:-@[-`{-~])/y)?.[1]
    if (plain !== undefined) return plain.codePointAt(0) ?? 0
    const hex = this.take(/\\x(?:([\dA-Fa-f]{2})|\{([\dA-Fa-f]{1,6})\})/y)
    if (hex !== null) return Number.parseInt(hex[1] ?? hex[2] ?? '', 16)
    const octal = this.take(/\\(0[0-7]{0,2}|[1-7][0-7]{1,2})/y)?.[1]
    if (octal !== undefined) return Number.parseInt(octal, 8)
    const escape = this.take(/\\[^]?/y)?.[0]
    if (escape === undefined) throw new SyntaxError('it has a [ without a ]')
    const control = CONTROL_CODES[escape.slice(1)]
    if (control === undefined) throw new SyntaxError(`RE2 has no escape ${escape}`)
    return control
  }

  #range(first: number, last: number): CharacterSet {
    return this.#folded(new Uint8Array(ASCII_END).fill(1, first, last + 1))
  }

  #setOf(members: RegExp): CharacterSet {
    return this.#folded(ANY.map((_, code) => (members.test(String.fromCharCode(code)) ? 1 : 0)))
  }

  #folded(set: CharacterSet): CharacterSet {
    if (!this.ignoresCase) return set
    for (let upper = 'A'.charCodeAt(0); upper <= 'Z'.charCodeAt(0); upper++) {
      const lower = upper | CASE_BIT
      if (set[upper] === 1 || set[lower] === 1) set[upper] = set[lower] = 1
    }
    return set
  }
}

function negatedIf(isNegated: boolean, set: CharacterSet): CharacterSet {
  return isNegated ? set.map((bit) => 1 - bit) : set
}
