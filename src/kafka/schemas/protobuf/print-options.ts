/** Prints options in the layout of Confluent's server: one item on each line. */
import { InvalidSchema } from '../format.ts'
import { quote } from './strings.ts'
import type { Literal, Option } from './tree.ts'

/** Indentation and full names can make a text hundreds of times as long as its descriptor. */
const PRINTED_LENGTH_MAX = 16_000_000

export function limitPrinted(length: number): void {
  if (length <= PRINTED_LENGTH_MAX) return
  throw new InvalidSchema(`it is too large: as text it has over ${PRINTED_LENGTH_MAX} characters`)
}

/** @param indent that of the line on which the value begins */
export function literalText(literal: Literal, indent = ''): string {
  if (literal.kind === 'word') return literal.text
  if (literal.kind === 'string') return quote(literal.bytes)
  const inner = `${indent}  `
  if (literal.kind === 'list') {
    return `[${onLines(
      literal.items.map((it) => literalText(it, inner)),
      indent,
    )}]`
  }
  const entries = literal.entries.map(([name, value]) => `${name}: ${literalText(value, inner)}`)
  return `{${onLines(entries, indent)}}`
}

export function optionText({ path, value }: Option, indent: string): string {
  return `${path.join('.')} = ${literalText(value, indent)}`
}

/** What follows the number of a field: ` [a = 1]`, or nothing. */
export function bracketedText(options: readonly Option[], indent: string): string {
  const [first] = options
  if (first === undefined) return ''
  if (options.length === 1) return ` [${optionText(first, indent)}]`
  return ` [${onLines(
    options.map((it) => optionText(it, `${indent}  `)),
    indent,
  )}]`
}

/** It adds instead of joining, which would copy the innermost text once for each level. */
function onLines(items: readonly string[], indent: string): string {
  let text = ''
  for (const item of items) {
    text += `${text === '' ? '' : ','}\n${indent}  ${item}`
    limitPrinted(text.length)
  }
  return text === '' ? '' : `${text}\n${indent}`
}
