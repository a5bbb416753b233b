/** Reads options from text. Their values are in Protobuf's text format. */
import { NESTING_MAX } from '../format.ts'
import type { Effort } from '../format.ts'
import { floatOf, word } from './scalars.ts'
import type { Tokens } from './tokens.ts'
import { refuse } from './tree.ts'
import type { Entry, Literal, Option } from './tree.ts'

/** Reads `name = value`. Confluent's server prints a repeated option as a list, which gives several. */
export function readOption(tokens: Tokens, into: Option[], effort: Effort): void {
  const { line } = tokens
  const path: string[] = []
  do {
    const isExtension = tokens.skip('(')
    const wanted = 'the name of an option'
    path.push(isExtension ? `(${tokens.dottedName(wanted)})` : tokens.name(wanted))
    if (isExtension) tokens.expect(')')
  } while (tokens.skip('.'))
  tokens.expect('=')
  const literal = readLiteral(tokens, path.length)
  const values = literal.kind === 'list' ? literal.items : [literal]
  if (values.length > 1) effort.spend(values.length * path.join().length)
  for (const value of values) into.push({ line, path, value })
}

/** Reads `[a = 1, b = 2]`, if it comes next. */
export function readBracketed(tokens: Tokens, effort: Effort): Option[] {
  const options: Option[] = []
  if (!tokens.skip('[')) return options
  do readOption(tokens, options, effort)
  while (tokens.skip(','))
  tokens.expect(']')
  return options
}

export function readLiteral(tokens: Tokens, depth: number): Literal {
  if (depth > NESTING_MAX) refuse(tokens, `an option is nested over ${NESTING_MAX} levels deep`)
  if (tokens.kind === 'string') return { kind: 'string', bytes: tokens.string('a value') }
  if (tokens.skip('{')) return readMessage(tokens, '}', depth)
  if (tokens.skip('<')) return readMessage(tokens, '>', depth)
  if (tokens.skip('[')) return readList(tokens, depth)
  const sign = tokens.skip('-') ? '-' : ''
  if (tokens.kind === 'name' && sign === '') {
    return word(tokens.isLenient ? tokens.dottedName('a value') : tokens.take())
  }
  return floatOf(tokens.text) === undefined ? tokens.fail('a value') : word(sign + tokens.take())
}

function readList(tokens: Tokens, depth: number): Literal {
  const items = []
  while (!tokens.skip(']')) {
    if (tokens.text === '[') tokens.fail('a value that is no list')
    items.push(readLiteral(tokens, depth))
    if (tokens.text !== ']') tokens.expect(',')
  }
  return { kind: 'list', items }
}

function readMessage(tokens: Tokens, close: string, depth: number): Literal {
  const entries: Entry[] = []
  while (!tokens.skip(close)) {
    const name = tokens.skip('[') ? readBracketedName(tokens) : tokens.name(`a field or '${close}'`)
    if (!['{', '<', '['].includes(tokens.text)) tokens.expect(':')
    entries.push([name, readLiteral(tokens, depth + 1)])
    if (!tokens.skip(',')) tokens.skip(';')
  }
  return { kind: 'message', entries }
}

/** An extension, or the type of an `Any` such as `[type.googleapis.com/a.B]`. */
function readBracketedName(tokens: Tokens): string {
  let name = tokens.dottedName('the name of an extension')
  if (tokens.skip('/')) name += `/${tokens.dottedName('the name of a message')}`
  tokens.expect(']')
  return `[${name}]`
}
