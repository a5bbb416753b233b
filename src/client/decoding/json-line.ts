/**
 * A record as one line of JSON, which `highwater produce --format json` takes back. The field names
 * are those of kcat's `-J`. Pure.
 *
 *     {"topic":"t","partition":0,"offset":7,"tstype":"create","ts":1700000000000,"broker":1,
 *      "headers":["name","value"],"key":"k","payload":"v"}
 *
 * A key, payload or header value is a string, null, or for bytes that are not UTF-8
 * `{"base64":"..."}`. They always hold the stored bytes. What these mean comes in addition:
 * `"decoded":{"key":7,"value":{"city":"Graz"}}`.
 */
import { compactJson, toBase64, toText } from './bytes.ts'
import type { DecodedParts, Shown } from './schema.ts'
import { objectText } from './values.ts'

export type JsonBytes = string | null | { readonly base64: string }

export interface LineSource {
  readonly topic: string
  readonly partition: number
  /** Default: `create`. */
  readonly timestampType?: 'create' | 'logappend'
  readonly nodeId?: number
}

export interface LineRecord {
  readonly offset: number
  /** -1 if the record has no timestamp. */
  readonly timestampMs: number
  readonly key: Uint8Array | null
  readonly value: Uint8Array | null
  readonly headers: ReadonlyArray<{ readonly key: string; readonly value: Uint8Array | null }>
  readonly decoded?: DecodedParts | undefined
}

/** Without the newline. */
export function toJsonLine(source: LineSource, record: LineRecord): string {
  const { topic, partition, nodeId, timestampType = 'create' } = source
  const { offset, timestampMs, headers, decoded } = record
  const line = JSON.stringify({
    topic,
    partition,
    offset,
    tstype: timestampMs >= 0 ? timestampType : 'unknown',
    ts: timestampMs,
    broker: nodeId,
    ...(headers.length > 0 && {
      headers: headers.flatMap(({ key, value }) => [key, bytesToJson(value)]),
    }),
    key: bytesToJson(record.key),
    payload: bytesToJson(record.value),
  })
  if (!decoded?.key && !decoded?.value) return line
  // As text, because JavaScript's numbers would round 64-bit integers and decimals.
  const parts = (['key', 'value'] as const).flatMap((part) =>
    decoded[part] ? [[part, jsonOf(decoded[part])] as const] : [],
  )
  return `${line.slice(0, -1)},"decoded":${objectText(parts)}}`
}

function jsonOf({ text, isJson }: Shown): string {
  return isJson ? compactJson(text) : JSON.stringify(text)
}

export function bytesToJson(bytes: Uint8Array | null): JsonBytes {
  return bytes && (toText(bytes) ?? { base64: toBase64(bytes) })
}
