/**
 * Encodes and decodes envelopes: the JSON in which an outbox stores a message's value with its key
 * and headers. See docs/internals/store-format.md.
 */
import type { Headers } from '../headers.ts'
import type { OutgoingRecord } from '../topics.ts'

/** Text, or bytes that are not UTF-8. */
type Datum = string | { readonly base64: string }

export interface Envelope {
  /** Only in a timer. */
  readonly id?: string
  readonly key?: Datum
  readonly headers?: ReadonlyArray<readonly [name: string, value: Datum | null]>
  /** In place of `value`, if that is bytes. */
  readonly base64?: string
  readonly value?: unknown
}

const NO_HEADERS: Headers = []

function bufferOf(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
}

function datumOf(data: string | Uint8Array): Datum {
  if (typeof data === 'string') return data
  const bytes = bufferOf(data)
  const text = bytes.toString()
  const isText = !text.includes('\ufffd')
  return isText ? text : { base64: bytes.toString('base64') }
}

export function bytesOf(datum: Datum): Buffer {
  return typeof datum === 'string' ? Buffer.from(datum) : Buffer.from(datum.base64, 'base64')
}

/** @param value JSON, or bytes */
export function envelopeText(
  value: string | Uint8Array,
  key?: string | Uint8Array,
  headers = NO_HEADERS,
): string {
  let fields = key === undefined ? '' : `"key":${JSON.stringify(datumOf(key))},`
  if (headers.length > 0) {
    const pairs = headers.map((it) => [it.key, it.value && datumOf(it.value)])
    fields += `"headers":${JSON.stringify(pairs)},`
  }
  return typeof value === 'string'
    ? `{${fields}"value":${value}}`
    : `{${fields}"base64":"${bufferOf(value).toString('base64')}"}`
}

export function parseEnvelope(text: string): Envelope {
  return JSON.parse(text) as Envelope
}

/** An envelope with only a JSON value, and a key in which nothing is escaped. */
const SIMPLE_START = /^\{"key":"[^"\\]*","value":/

/** The message as a record's fields. The usual envelope is cut up, which is faster than parsing it. */
export function recordIn(text: string): OutgoingRecord {
  if (SIMPLE_START.test(text)) {
    const keyEnd = text.indexOf('"', '{"key":"'.length)
    const value = text.slice(keyEnd + '","value":'.length, -1)
    return {
      key: Buffer.from(text.slice('{"key":"'.length, keyEnd)),
      value: value === 'null' ? null : Buffer.from(value),
      headers: NO_HEADERS,
    }
  }
  const envelope = parseEnvelope(text)
  const { key, base64, value } = envelope
  const content = base64 === undefined ? value !== null && JSON.stringify(value) : { base64 }
  return {
    key: key === undefined ? null : bytesOf(key),
    value: content === false ? null : bytesOf(content),
    headers: headersIn(envelope),
  }
}

export function valueIn({ base64, value }: Envelope): unknown {
  return base64 === undefined ? value : Buffer.from(base64, 'base64')
}

export function headersIn({ headers }: Envelope): Headers {
  if (headers === undefined) return NO_HEADERS
  return headers.map(([key, value]) => ({ key, value: value === null ? null : bytesOf(value) }))
}

/** The same for equal keys. Undefined if the message has none. */
export function keyTextIn(text: string): string | undefined {
  return text.startsWith('{"key":') ? JSON.stringify(parseEnvelope(text).key) : undefined
}
