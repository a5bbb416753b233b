/**
 * Converts options to and from a descriptor's `UninterpretedOption`. An option whose definition is
 * unknown has no field number, so a descriptor holds it by name.
 */
import { create } from '@bufbuild/protobuf'
import { UninterpretedOptionSchema } from '@bufbuild/protobuf/wkt'
import type { UninterpretedOption } from '@bufbuild/protobuf/wkt'
import { INT64_MIN } from '#foundation/base'
import { Effort } from '../format.ts'
import { literalText } from './print-options.ts'
import { readOption } from './read-options.ts'
import { floatOf, floatText, integerOf } from './scalars.ts'
import { quote } from './strings.ts'
import { Tokens } from './tokens.ts'
import { refuse } from './tree.ts'
import type { Literal, Option } from './tree.ts'

export function toUninterpreted({ path, value }: Option): UninterpretedOption {
  const name = path.map((part) => ({
    namePart: part.replace(/[()]/g, ''),
    isExtension: part.startsWith('('),
  }))
  return create(UninterpretedOptionSchema, { name, ...valueFields(value) })
}

function valueFields(value: Literal): object {
  if (value.kind === 'string') return { stringValue: value.bytes }
  if (value.kind !== 'word') return { aggregateValue: literalText(value).slice(1, -1) }
  if (/^[A-Za-z_]/.test(value.text)) return { identifierValue: value.text }
  const integer = integerOf(value.text)
  if (integer === undefined || integer < INT64_MIN || integer >= 2n ** 64n) {
    return { doubleValue: floatOf(value.text) }
  }
  return integer < 0n ? { negativeIntValue: integer } : { positiveIntValue: integer }
}

/** It goes through the reader of text, so that only what can be printed comes out. */
export function fromUninterpreted(option: UninterpretedOption): Option {
  const name = option.name.map((it) => (it.isExtension ? `(${it.namePart})` : it.namePart))
  const tokens = new Tokens(`${name.join('.')} = ${valueText(option)}`)
  const read: Option[] = []
  readOption(tokens, read, new Effort())
  const [first] = read
  if (first && read.length === 1 && tokens.kind === 'end') return { ...first, line: 0 }
  return refuse({ line: 0 }, 'an uninterpreted option of the descriptor has no single value')
}

function valueText(option: UninterpretedOption): string {
  const has = (field: keyof UninterpretedOption): boolean => Object.hasOwn(option, field)
  if (has('stringValue')) return quote(option.stringValue)
  if (has('aggregateValue')) return `{${option.aggregateValue}\n}`
  if (has('doubleValue')) return floatText(option.doubleValue, false)
  if (has('positiveIntValue')) return String(option.positiveIntValue)
  return has('negativeIntValue') ? String(option.negativeIntValue) : option.identifierValue
}
