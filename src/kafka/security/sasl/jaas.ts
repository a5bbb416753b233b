/**
 * Parses a `sasl.jaas.config` value, `LoginModule flag key=value ... ;`, and a JAAS file, which has
 * such entries in sections: `Name { entry ... };`. The tokens are those of Java's StreamTokenizer, as
 * Apache Kafka (JaasConfig) and the JDK (ConfigFile) set it up. The text holds passwords, so no
 * error message quotes any part of it.
 */

export interface JaasEntry {
  /** The class name of the login module. */
  readonly module: string
  readonly options: ReadonlyMap<string, string>
}

export type JaasSections = ReadonlyMap<string, readonly JaasEntry[]>

interface Token {
  /** False for a sign, such as `=`. */
  readonly isText: boolean
  readonly text: string
  /** Counts characters from 1. */
  readonly position: number
}

const TOKEN = new RegExp(
  [
    // A single slash starts a comment too.
    String.raw`(?<skipped>[\0- ]+|/\*[^]*?(?:\*/|$)|/[^\r\n]*)`,
    String.raw`(?<word>[A-Za-z_$*\xa0-\uffff][\w$*.\xa0-\uffff-]*)`,
    // A line end closes an open quote.
    String.raw`(?<quote>["'])(?<quoted>(?:\\[^]|(?!\k<quote>)[^\\\r\n])*)\k<quote>?`,
    '[^]',
  ].join('|'),
  'g',
)

const ESCAPES: Readonly<Record<string, string>> = {
  a: '\x07',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
}
const FLAGS = ['required', 'requisite', 'sufficient', 'optional']

const MISSING_SEMICOLON =
  'the semicolon at its end is missing. Also check that quotes are closed, and that values with a slash are in quotes'

/** Returns the entry, or what is wrong with the text. */
export function parseJaas(text: string): JaasEntry | string {
  const tokens = new Tokens(text)
  const entry = takeEntry(tokens, (position) => `character ${position}`)
  if (entry === MISSING_SEMICOLON)
    return `${entry}. In a properties file, each line but the last must end in a backslash`
  if (typeof entry === 'string' || tokens.isAtEnd) return entry
  return 'found text after the semicolon, wanted one login module'
}

/** Returns the sections by name, or what is wrong with the text. */
export function parseJaasFile(text: string): JaasSections | string {
  const tokens = new Tokens(text)
  const lineOf = (position = tokens.position): string =>
    `line ${text.slice(0, position).split('\n').length}`
  const sections = new Map<string, JaasEntry[]>()
  while (!tokens.isAtEnd) {
    const name = tokens.takeText()
    if (name === undefined || !tokens.takeSign('{'))
      return `wanted the name of a section and { at ${lineOf()}. Comments begin with // or /*`
    if (sections.has(name)) return `the section at ${lineOf()} has the name of an earlier one`
    const entries: JaasEntry[] = []
    while (!tokens.takeSign('}')) {
      if (tokens.isAtEnd) return 'the last section does not end in };'
      const { position } = tokens
      const entry = takeEntry(tokens, lineOf)
      if (typeof entry === 'string') return `in the entry at ${lineOf(position)}, ${entry}`
      entries.push(entry)
    }
    if (!tokens.takeSign(';')) return `wanted a semicolon after } before ${lineOf()}`
    sections.set(name, entries)
  }
  return sections
}

/** The text from which {@link parseJaas} reads this entry. */
export function formatJaas({ module, options }: JaasEntry): string {
  const octal = (sign: string): string => `\\${sign.charCodeAt(0).toString(8).padStart(3, '0')}`
  const quoted = (text: string): string => `"${text.replaceAll(/["\\\r\n]/g, octal)}"`
  const pairs = [...options].map(([key, value]) => ` ${quoted(key)}=${quoted(value)}`)
  return `${quoted(module)} required${pairs.join('')};`
}

function takeEntry(tokens: Tokens, placeOf: (position: number) => string): JaasEntry | string {
  const module = tokens.takeText()
  if (module === undefined) return 'it must begin with the name of a login module'
  if (!FLAGS.includes(tokens.takeText()?.toLowerCase() ?? '')) {
    return `the name of the login module must be followed by one of ${FLAGS.join(', ')}`
  }
  const options = new Map<string, string>()
  while (!tokens.takeSign(';')) {
    if (tokens.isAtEnd || tokens.takeSign('}')) return MISSING_SEMICOLON
    const { position } = tokens
    const key = tokens.takeText()
    const value = tokens.takeSign('=') ? tokens.takeText() : undefined
    if (key === undefined || value === undefined) {
      return `wanted key="value" at ${placeOf(position)}. A value needs quotes if it begins with a digit or has special characters`
    }
    options.set(key, value)
  }
  return { module, options }
}

/** A `take` method moves on only if the next token is what it asks for. */
class Tokens {
  readonly #tokens: readonly Token[]
  readonly #endPosition: number
  #index = 0

  constructor(text: string) {
    this.#tokens = tokenize(text)
    this.#endPosition = text.length
  }

  get isAtEnd(): boolean {
    return this.#index === this.#tokens.length
  }

  get position(): number {
    return this.#tokens[this.#index]?.position ?? this.#endPosition
  }

  takeText(): string | undefined {
    return this.#tokens[this.#index]?.isText ? this.#tokens[this.#index++]?.text : undefined
  }

  takeSign(sign: string): boolean {
    const token = this.#tokens[this.#index]
    const isNext = token?.isText === false && token.text === sign
    if (isNext) this.#index += 1
    return isNext
  }
}

function tokenize(text: string): Token[] {
  return [...text.matchAll(TOKEN)].flatMap((match): Token[] => {
    const { skipped, word, quoted } = match.groups ?? {}
    const position = match.index + 1
    if (skipped !== undefined) return []
    if (quoted !== undefined) return [{ isText: true, text: unescaped(quoted), position }]
    return [{ isText: word !== undefined, text: match[0], position }]
  })
}

function unescaped(quoted: string): string {
  return quoted.replaceAll(/\\([0-3][0-7]{2}|[0-7]{1,2}|[^])/g, (_all, code: string) =>
    /^[0-7]/.test(code) ? String.fromCharCode(Number.parseInt(code, 8)) : (ESCAPES[code] ?? code),
  )
}
