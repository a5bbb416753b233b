/**
 * The files of `kafka-consumer-groups --reset-offsets --export` and `--from-file`. They have no header.
 * A line is `topic,partition,offset` or `group,topic,partition,offset`
 * (org.apache.kafka.tools.consumer.group.CsvUtils), quoted as in RFC 4180. Pure.
 */
import { INT32_MAX, partitionName } from '../../base/index.ts'
import { ArgumentError } from '../errors.ts'
import type { Place } from './commands.ts'

export interface OffsetLine extends Place {
  /** Null in the form with three columns. */
  readonly group: string | null
}

export function formatOffsetsCsv(lines: readonly OffsetLine[]): string {
  return lines
    .map(({ group, topic, partition, offset }) => {
      const names = group === null ? [topic] : [group, topic]
      return `${[...names.map(quoted), partition, offset].join(',')}\n`
    })
    .join('')
}

function quoted(field: string): string {
  return /^[\w.-]+$/.test(field) ? field : `"${field.replaceAll('"', '""')}"`
}

/** Throws ArgumentError, which names the first bad line. */
export function parseOffsetsCsv(text: string): OffsetLine[] {
  const rows = rowsOf(text.replace(/^\uFEFF/, ''))
  const columns = rows[0]?.fields.length
  if (columns === undefined) throw new ArgumentError('Cannot import offsets: the file has none')
  const byPlace = new Map<string, OffsetLine>()
  for (const { number, fields } of rows) {
    if (fields.length !== 3 && fields.length !== 4)
      refuse(number, 'wanted topic,partition,offset or group,topic,partition,offset')
    if (fields.length !== columns)
      refuse(number, `it has ${fields.length} columns, and the first line has ${columns}`)
    const line = lineOf(number, fields)
    const key = JSON.stringify([line.group, line.topic, line.partition])
    if ((byPlace.get(key) ?? line).offset !== line.offset)
      refuse(number, `an earlier line has another offset for ${partitionName(line)}`)
    byPlace.set(key, line)
  }
  return [...byPlace.values()]
}

function lineOf(number: number, fields: readonly string[]): OffsetLine {
  const [topic = '', partition = '', offset = ''] = fields.slice(-3).map((it) => it.trim())
  const whole = (what: string, digits: string, max: number): number =>
    /^\d+$/.test(digits) && Number(digits) <= max
      ? Number(digits)
      : refuse(number, `the ${what} must be a whole number from 0 to ${max}`)
  if (!/^[\w.-]{1,249}$/.test(topic))
    refuse(number, "the topic must have 1 to 249 letters, digits, '.', '_' or '-'")
  const group = fields.length === 4 ? (fields[0] ?? '') : null
  if (group === '') refuse(number, 'the group has no name')
  return {
    group,
    topic,
    partition: whole('partition', partition, INT32_MAX),
    offset: whole('offset', offset, Number.MAX_SAFE_INTEGER),
  }
}

/** Leaves out blank lines. `number` counts lines from 1. */
function rowsOf(text: string): Array<{ number: number; fields: string[] }> {
  const field = /(?:"([^"]*(?:""[^"]*)*)"|([^",\r\n]*))(,|\r\n?|\n|$)/y
  const rows = []
  let number = 1
  while (field.lastIndex < text.length) {
    const start = field.lastIndex
    const fields: string[] = []
    for (let end = ','; end === ',';) {
      const match = field.exec(text) ?? refuse(number, 'a quote is misplaced, or not closed')
      fields.push(match[1]?.replaceAll('""', '"') ?? match[2] ?? '')
      end = match[3] ?? ''
    }
    if (fields.join().trim() !== '') rows.push({ number, fields })
    number += text.slice(start, field.lastIndex).match(/\r\n?|\n/g)?.length ?? 0
  }
  return rows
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
