/** How the reference of settings shows a declaration's default and its allowed values. */
import { INT32_MAX, INT64_MAX } from '#foundation/base'
import { formatConfig } from '#kafka/metadata'
import type { ConfigDefinition } from '#kafka/metadata'
import { code } from '../markdown.ts'

type Units = ReadonlyArray<readonly [name: string, size: number]>

const TIMES: Units = [
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['min', 60_000],
  ['s', 1000],
]
const SIZES: Units = [
  ['GiB', 2 ** 30],
  ['MiB', 2 ** 20],
  ['KiB', 2 ** 10],
]
const LARGEST: readonly unknown[] = [INT32_MAX, INT64_MAX, Number.MAX_VALUE]
/** Their descriptions give the rule. */
const FOLLOWS_BROKERS = /\.replication\.factor$/
const FOLLOWS_REPLICAS = /\.min\.isr$|^min\.insync\.replicas$/

export function codes(names: Iterable<string>): string {
  return Array.from(names, code).join(', ')
}

export function defaultOf(key: string, definition: ConfigDefinition): string {
  const { defaultValue } = definition
  if (FOLLOWS_BROKERS.test(key)) return 'by the brokers'
  if (FOLLOWS_REPLICAS.test(key)) return 'by the replicas'
  if (LARGEST.includes(defaultValue)) return 'max'
  const text = formatConfig(definition, defaultValue)
  if (text === null) return 'not set'
  if (text === '') return 'empty'
  // A table cell cannot break a long word.
  if (definition.type === 'CLASS') return code(text.replace(/^.*\./, '…'))
  if (text.includes(',')) return codes(text.split(','))
  return code(text) + inLargerUnit(key, Number(text))
}

function inLargerUnit(key: string, value: number): string {
  const units = key.endsWith('.ms')
    ? TIMES
    : /bytes|\.(buffer|receive)\.size/.test(key)
      ? SIZES
      : []
  const unit = units.find(([, size]) => value > 0 && value % size === 0)
  return unit === undefined ? '' : ` (${value / unit[1]} ${unit[0]})`
}

/** The type, and what the error message for a wrong value wants beyond it. */
export function valuesOf({ type, wanted }: ConfigDefinition): string {
  const rest = wanted
    .replace(/^(an integer|a number|a text|a list|true or false|the name of a class)/, '')
    .replace(/ from -(32768|2147483648|9223372036854775808)\b/, '')
    .replace(/ to (32767|2147483647|9223372036854775807)\b/, '')
  return type.toLowerCase() + (rest === wanted ? `: ${asText(rest)}` : rest)
}

/** A description is plain text. Its keys become code, and nothing else in it becomes Markdown. */
export function asText(text: string): string {
  const word = /\b__\w+|\*|\b[a-z]+(?:\.[a-z]+)+(?:=\w+)?|\backs=all/g
  return text.replaceAll(word, code)
}
