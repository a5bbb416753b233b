/**
 * Parses a `sasl.jaas.config` value: `LoginModule flag key=value ... ;`. The tokens are those of
 * Java's StreamTokenizer, as Apache Kafka sets it up (JaasConfig). The text holds passwords, so no
 * error message quotes any part of it.
 */

export interface JaasEntry {
  /** The class name of the login module. */
  readonly module: string
  readonly options: ReadonlyMap<string, string>
}

interface Token {
  readonly kind: 'text' | '=' | ';' | 'other'
  readonly text: string
  /** Counts characters from 1. */
  readonly position: number
}

const TOKEN = new RegExp(
  [
    // A single slash starts a comment too.
    String.raw`(?<skipped>[\0- ]+|/\*[^]*?(?:\*/|$)|/[^\r\n]*)`,
    String.raw`(?<word>[A-Za-z_$\xa0-\uffff][\w$.\xa0-\uffff-]*)`,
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

/** Returns the entry, or what is wrong with the text. */
export function parseJaas(text: string): JaasEntry | string {
  const tokens = tokenize(text)
  const [module, flag] = tokens
  if (module?.kind !== 'text') return 'it must begin with the name of a login module'
  if (flag?.kind !== 'text' || !FLAGS.includes(flag.text.toLowerCase())) {
    return `the name of the login module must be followed by one of ${FLAGS.join(', ')}`
  }
  const options = new Map<string, string>()
  let index = 2
  for (; tokens[index]?.kind !== ';'; index += 3) {
    const [key, equals, value] = tokens.slice(index, index + 3)
    if (key === undefined) {
      return 'the semicolon at its end is missing. Also check that quotes are closed, that values with a slash are in quotes, and that each line but the last ends in a backslash'
    }
    if (key.kind !== 'text' || equals?.kind !== '=' || value?.kind !== 'text') {
      return `wanted key="value" at character ${key.position}. A value needs quotes if it begins with a digit or has special characters`
    }
    options.set(key.text, value.text)
  }
  if (index + 1 < tokens.length) return 'found text after the semicolon, wanted one login module'
  return { module: module.text, options }
}

function tokenize(text: string): Token[] {
  return [...text.matchAll(TOKEN)].flatMap((match): Token[] => {
    const { skipped, word, quoted } = match.groups ?? {}
    const position = match.index + 1
    if (skipped !== undefined) return []
    if (word !== undefined) return [{ kind: 'text', text: word, position }]
    if (quoted !== undefined) return [{ kind: 'text', text: unescaped(quoted), position }]
    const [sign] = match
    return [{ kind: sign === '=' || sign === ';' ? sign : 'other', text: sign, position }]
  })
}

function unescaped(quoted: string): string {
  return quoted.replaceAll(/\\([0-3][0-7]{2}|[0-7]{1,2}|[^])/g, (_all, code: string) =>
    /^[0-7]/.test(code) ? String.fromCharCode(Number.parseInt(code, 8)) : (ESCAPES[code] ?? code),
  )
}
