/** Splits `.proto` text into tokens, one at a time (protobuf.com/docs/language-spec). */
import { bytesOf, unescape } from './strings.ts'
import { NAME_LENGTH_MAX, refuse } from './tree.ts'

type Kind = 'name' | 'number' | 'string' | 'symbol' | 'end'

const NAME = /[A-Za-z_]\w*/y
const NUMBER = /0[xX]\w+|\.?\d[\w.]*(?:(?<=[eE])[+-]\w+)?/y
const BLANKS = ' \n\r\t\f\v\uFEFF'

export class Tokens {
  /** These three describe the token that comes next. */
  kind: Kind = 'end'
  text = ''
  line = 1
  /** Where that token ends. */
  position = 0
  readonly #source: string
  readonly isLenient: boolean

  /** @param isLenient takes what does not matter to records, such as an unknown escape in an option */
  constructor(source: string, isLenient = false) {
    this.isLenient = isLenient
    this.#source = source
    this.take()
  }

  take(): string {
    const taken = this.text
    this.#skipBlanks()
    const start = this.position
    this.kind = this.#scan()
    this.text = this.#source.slice(start, this.position)
    if (this.kind !== 'string') this.#limit(this.text)
    return taken
  }

  /** Takes the next token if it is this one. */
  skip(text: string): boolean {
    if (this.text !== text) return false
    this.take()
    return true
  }

  expect(text: string): void {
    if (!this.skip(text)) this.fail(`'${text}'`)
  }

  name(wanted: string): string {
    return this.kind === 'name' ? this.take() : this.fail(wanted)
  }

  /** Such as `a.b.C` or `.a.C`. */
  dottedName(wanted: string): string {
    let name = (this.skip('.') ? '.' : '') + this.name(wanted)
    while (this.skip('.')) name += `.${this.name(wanted)}`
    return this.#limit(name)
  }

  /** Strings that follow each other are one. */
  string(wanted: string): Uint8Array {
    if (this.kind !== 'string') this.fail(wanted)
    const bytes = []
    while (this.kind === 'string') {
      const written = this.text.slice(1, -1)
      const part = unescape(written) ?? (this.isLenient ? bytesOf(written) : null)
      for (const byte of part ?? refuse(this, 'a string has an unknown escape')) bytes.push(byte)
      this.take()
    }
    return Uint8Array.from(bytes)
  }

  fail(wanted: string): never {
    const found = this.kind === 'end' ? 'the end of the text' : `'${this.text.slice(0, 40)}'`
    return refuse(this, `expected ${wanted}, but found ${found}`)
  }

  #limit(word: string): string {
    if (word.length <= NAME_LENGTH_MAX) return word
    return refuse(this, `'${word.slice(0, 40)}…' has over ${NAME_LENGTH_MAX} characters`)
  }

  #scan(): Kind {
    const first = this.#source[this.position]
    if (first === undefined) return 'end'
    if (this.#match(NAME)) return 'name'
    if (this.#match(NUMBER)) return 'number'
    this.position++
    if (first !== '"' && first !== "'") return 'symbol'
    for (let isEscaped = false; ;) {
      const next = this.#source[this.position++]
      if (next === undefined || next === '\n') refuse(this, 'a string does not end on its line')
      if (next === first && !isEscaped) return 'string'
      isEscaped = next === '\\' && !isEscaped
    }
  }

  #match(pattern: RegExp): boolean {
    pattern.lastIndex = this.position
    if (!pattern.test(this.#source)) return false
    this.position = pattern.lastIndex
    return true
  }

  #skipBlanks(): void {
    for (let end = this.#blankEnd(); end > this.position; end = this.#blankEnd()) {
      while (this.position < end) if (this.#source[this.position++] === '\n') this.line++
    }
  }

  /** Where the comment or the white space at the position ends. */
  #blankEnd(): number {
    const source = this.#source
    const { position } = this
    if (source.startsWith('//', position))
      return source.indexOf('\n', position) + 1 || source.length
    if (source.startsWith('/*', position)) {
      const close = source.indexOf('*/', position + 2)
      return close < 0 ? refuse(this, "a comment has no '*/'") : close + 2
    }
    return BLANKS.includes(source[position] ?? 'the end') ? position + 1 : position
  }
}
