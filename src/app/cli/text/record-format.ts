/**
 * Formats a record by a format string of `consume`. The placeholders are kcat's, and a few more:
 *
 *     %t topic      %p partition   %o offset     %T timestamp (ms)   %d timestamp (ISO 8601)
 *     %k key        %K its length  %s value      %S its length       %R its length as big-endian int32
 *     %h headers (name=value,...)  %%            %v %V are %s %S    %e leader epoch
 *
 * A key or value that was decoded is printed and measured as its text.
 * A null key or value has length -1. Escapes: see escapes.ts.
 */
import { isoTime } from '#foundation/base'
import type { ConsumedRecord, RecordSource } from '#client'
import type { DecodedRecord } from '#client/decoding'
import { UsageError } from '../failure.ts'
import { harmless } from '../output.ts'
import type { ByteBuilder } from './byte-builder.ts'
import { unescape } from './escapes.ts'

type Printed = DecodedRecord<ConsumedRecord>
type Part = (out: ByteBuilder, source: RecordSource, record: Printed) => void
type Field = Buffer | string | null
type WriteField = (out: ByteBuilder, field: Field) => void

export const FORMAT_HELP = `
Format (-f): %t topic  %p partition  %o offset  %T timestamp in ms  %d timestamp as ISO 8601  %e leader epoch
             %k key  %K its length  %s or %v value  %S or %V its length  %R length of the value as 4 bytes
             %h headers (name=value,...)  %% a percent sign;  a null has length -1
             \\n \\t \\r \\0 \\e \\xHH as in C
`

export interface RecordFormatOptions {
  /** Stands for a key, value or header value that is null. */
  readonly nullText: string
  /** Escapes the control characters of records. Those of the format string, such as colours, stay. */
  readonly isForTerminal?: boolean
}

export class RecordFormat {
  readonly #parts: readonly Part[]

  /** @throws UsageError for an unknown verb */
  constructor(format: string, { nullText, isForTerminal }: RecordFormatOptions) {
    const nullBytes = Buffer.from(nullText)
    const verbs = verbsFor((out, field) => {
      if (isForTerminal) out.text(harmless(String(field ?? nullBytes)))
      else if (typeof field === 'string') out.text(field)
      else out.bytes(field ?? nullBytes)
    })
    const parts: Part[] = []
    // A backslash takes its character with it, so that '\\%' cannot begin a verb by accident.
    for (const [piece, verb] of format.matchAll(/%([\s\S]?)|(?:\\[\s\S]|[^%\\])+|\\/g)) {
      parts.push(verb === undefined ? literal(unescape(piece)) : known(verbs, verb))
    }
    this.#parts = parts
  }

  write(out: ByteBuilder, source: RecordSource, record: Printed): void {
    for (const part of this.#parts) part(out, source, record)
  }
}

function literal(bytes: Buffer): Part {
  return (out) => out.bytes(bytes)
}

function known(verbs: Readonly<Record<string, Part>>, verb: string): Part {
  const part = verbs[verb]
  if (part === undefined) {
    throw new UsageError(
      `Cannot read the format: found %${verb}, known are %${Object.keys(verbs).join(' %')}`,
    )
  }
  return part
}

const keyOf = ({ decoded, key }: Printed): Field => decoded?.key?.text ?? key
const valueOf = ({ decoded, value }: Printed): Field => decoded?.value?.text ?? value
const sizeOf = (field: Field): number => (field === null ? -1 : Buffer.byteLength(field))

function verbsFor(field: WriteField): Readonly<Record<string, Part>> {
  const value: Part = (out, _, record) => field(out, valueOf(record))
  const valueLength: Part = (out, _, record) => out.text(String(sizeOf(valueOf(record))))
  return {
    t: (out, source) => out.text(source.topic),
    p: (out, source) => out.text(String(source.partition)),
    o: (out, _, record) => out.text(String(record.offset)),
    k: (out, _, record) => field(out, keyOf(record)),
    K: (out, _, record) => out.text(String(sizeOf(keyOf(record)))),
    s: value,
    v: value,
    S: valueLength,
    V: valueLength,
    R: (out, _, record) => out.int32(sizeOf(valueOf(record))),
    T: (out, _, record) => out.text(String(record.timestampMs)),
    d: (out, _, record) => out.text(isoTime(record.timestampMs)),
    e: (out, source) => out.text(String(source.leaderEpoch)),
    h: (out, _, record) => writeHeaders(out, record, field),
    '%': (out) => out.text('%'),
  }
}

function writeHeaders(out: ByteBuilder, { headers }: ConsumedRecord, field: WriteField): void {
  headers.forEach(({ key, value }, index) => {
    field(out, Buffer.from(`${index === 0 ? '' : ','}${key}=`))
    field(out, value)
  })
}
