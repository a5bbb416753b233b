/**
 * The files of `kafka-consumer-groups --reset-offsets --export` and `--from-file`. A line is
 * `topic,partition,offset` or `group,topic,partition,offset`
 * (org.apache.kafka.tools.consumer.group.CsvUtils), quoted as in RFC 4180. They are also read as a
 * spreadsheet saves them: with another separator, a header, empty cells and formatted numbers.
 */
import { INT32_MAX, partitionName } from '#foundation/base'
import { SEPARATORS, splitCsv } from '../csv/index.ts'
import { ArgumentError } from '../errors.ts'
import type { PartitionPosition } from './commands.ts'

export interface OffsetLine extends PartitionPosition {
  /** Null in the form with three columns. */
  readonly group: string | null
}

interface Row {
  /** Counts lines from 1. */
  readonly number: number
  readonly fields: readonly string[]
}

/**
 * A spreadsheet would compute such a name, unless an apostrophe comes first. A name that begins with
 * apostrophes of its own gets one too, so that the reader can always remove exactly one.
 */
const FORMULA = /^'*[=+\-@\t\r]/
/** The titles that a header may give to the group, the topic, the partition and the offset. */
const TITLES = [
  /^(consumer)?group(id|name)?$/,
  /^topic(name)?$/,
  /^partition(id)?$/,
  /^(current|committed|new)?offset$/,
]

export function formatOffsetsCsv(lines: readonly OffsetLine[]): string {
  return lines
    .map(({ group, topic, partition, offset }) => {
      const names = group === null ? [topic] : [group, topic]
      return `${[...names.map(fieldOf), partition, offset].join(',')}\n`
    })
    .join('')
}

function fieldOf(name: string): string {
  const text = FORMULA.test(name) ? `'${name}` : name
  return /^[\w.-]+$/.test(text) ? text : `"${text.replaceAll('"', '""')}"`
}

function nameOf(field: string): string {
  return field.startsWith("'") && FORMULA.test(field) ? field.slice(1) : field
}

/** Throws ArgumentError, which names the first bad line. */
export function parseOffsetsCsv(text: string): OffsetLine[] {
  const rows = belowHeader(rowsOf(text.replace(/^\uFEFF/, ''), separatorOf(text)))
  const columns = rows[0]?.fields.length
  if (columns === undefined) throw new ArgumentError('Cannot import offsets: the file has none')
  const byPlace = new Map<string, OffsetLine>()
  for (const { number, fields } of rows) {
    if (fields.length !== 3 && fields.length !== 4)
      refuse(number, 'wanted topic,partition,offset or group,topic,partition,offset')
    if (fields.length !== columns)
      refuse(number, `it has ${fields.length} columns, and the first line has ${columns}`)
    const line = lineOf({ number, fields })
    const key = JSON.stringify([line.group, line.topic, line.partition])
    if ((byPlace.get(key) ?? line).offset !== line.offset)
      refuse(number, `an earlier line has another offset for ${partitionName(line)}`)
    byPlace.set(key, line)
  }
  return [...byPlace.values()]
}

function lineOf({ number, fields }: Row): OffsetLine {
  const [topic = '', partition = '', offset = ''] = fields.slice(-3).map((it) => nameOf(it.trim()))
  const whole = (what: string, field: string, max: number): number => {
    const digits = digitsOf(field)
    if (/^\d+$/.test(digits) && Number(digits) <= max) return Number(digits)
    const advice = /^\d+[.,]\d+(e\+?\d+)?$/i.test(field)
      ? `, and ${field} may be rounded or have decimals: format the column as plain digits`
      : ''
    return refuse(number, `the ${what} must be a whole number from 0 to ${max}${advice}`)
  }
  if (!/^[\w.-]{1,249}$/.test(topic))
    refuse(number, "the topic must have 1 to 249 letters, digits, '.', '_' or '-'")
  const group = fields.length === 4 ? nameOf(fields[0] ?? '') : null
  if (group === '') refuse(number, 'the group has no name')
  return {
    group,
    topic,
    partition: whole('partition', partition, INT32_MAX),
    offset: whole('offset', offset, Number.MAX_SAFE_INTEGER),
  }
}

/** Takes the format off `1,234`, `1 234` and `12.00`. Leaves `12.000`, which may be twelve or thousands. */
function digitsOf(field: string): string {
  if (/^\d{1,3}[.,]000$/.test(field)) return field
  const whole = field.replace(/[.,]00?$/, '')
  return /^[1-9]\d{0,2}([.,'’\s])\d{3}(\1\d{3})*$/.test(whole) ? whole.replaceAll(/\D/g, '') : whole
}

/**
 * The separator that gives the most lines three fields or more. Names and formatted numbers may
 * contain the others. Between equals, the one with which more lines end in a number wins.
 */
function separatorOf(text: string): string {
  const lines = text.replaceAll(/"[^"]*"/g, '0').split(/[\r\n]+/)
  const score = (separator: string): number =>
    lines.reduce((sum, line) => {
      const fields = line.split(separator).filter((it) => it.trim() !== '')
      const endsInNumbers = fields.slice(-2).every((it) => /^[\d.,\s]+$/.test(it))
      return sum + (fields.length < 3 ? 0 : endsInNumbers ? 2 : 1)
    }, 0)
  const scores = SEPARATORS.map(score)
  return SEPARATORS[scores.indexOf(Math.max(...scores))] ?? ','
}

/** Leaves out empty rows, empty cells at a row's end, comments and Excel's `sep=` line. */
function rowsOf(text: string, separator: string): Row[] {
  // A group may be named `#1`: such a line has four fields.
  const ofGroup = `\\S(?:[^${separator}\r\n]*[${separator}]){3}`
  const remarks = new RegExp(`^(?:#(?!${ofGroup}).*|sep=.)$`, 'gm')
  const bytes = Buffer.from(text.replace(remarks, ''))
  const { rows, endLine, fault } = splitCsv(bytes, separator, { trims: 'both' })
  if (fault === 'too many cells') refuse(endLine, 'it has too many cells')
  if (fault !== null) refuse(endLine, 'a quote is misplaced, or not closed')
  return rows.flatMap(({ line: number, cells: fields }) => {
    const width = fields.findLastIndex((it) => it.trim() !== '') + 1
    // A row without its offset keeps that cell, so that the refusal names it.
    return width === 0 ? [] : { number, fields: fields.slice(0, Math.max(width, 3)) }
  })
}

/** With a header, returns the rows below it, with just the columns that it names, in Kafka's order. */
function belowHeader(rows: readonly Row[]): readonly Row[] {
  // Rows above the header may hold a title.
  const at = rows.findIndex(({ fields }) => fields.filter((it) => it.trim() !== '').length > 2)
  const header = rows[at]
  if (header === undefined) return rows
  const titles = header.fields.map((it) => it.toLowerCase().replaceAll(/[\s_.-]/g, ''))
  const found = TITLES.map((title) => titles.flatMap((it, index) => (title.test(it) ? index : [])))
  if (found.slice(1).some((indexes) => indexes.length === 0)) return rows
  const twice = found.find((indexes) => indexes.length > 1)?.map((index) => header.fields[index])
  if (twice !== undefined) refuse(header.number, `keep only one of the columns ${twice.join(', ')}`)
  return rows.slice(at + 1).map(({ number, fields }) => {
    if (fields.length > titles.length) refuse(number, 'it has more columns than the header')
    return { number, fields: found.flat().map((index) => fields[index] ?? '') }
  })
}

function refuse(number: number, why: string): never {
  throw new ArgumentError(`Cannot import line ${number}: ${why}. Nothing was changed`)
}

/**
 * Says which group gets which lines. Throws ArgumentError.
 *
 * @param groups the one group of a file that names none; otherwise those to take, or none for all
 */
export function offsetsByGroup(
  lines: readonly OffsetLine[],
  groups: readonly string[],
): Map<string, OffsetLine[]> {
  if (lines[0]?.group === null && groups.length !== 1)
    throw new ArgumentError('Cannot import offsets: the file names no group, so name exactly one')
  const all = Map.groupBy(lines, ({ group }) => group ?? groups[0] ?? '')
  if (groups.length === 0) return all
  return new Map(
    groups.map((group) => {
      const own = all.get(group)
      if (own !== undefined) return [group, own]
      throw new ArgumentError(`Cannot import offsets: the file has none of group '${group}'`)
    }),
  )
}
