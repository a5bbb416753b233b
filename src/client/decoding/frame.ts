/**
 * Reads the schema id of a key or value in Confluent's wire format: from a prefix of the data (the
 * "frame"), or as a GUID from a record header. Also writes that prefix. Pure.
 */
import { allocate, toUuid } from './bytes.ts'
import type { LineRecord } from './json-line.ts'
import type { Part, SchemaId } from './schema.ts'

export interface Frame {
  readonly id: SchemaId
  /** For Protobuf, it begins with the indexes of the message type. */
  readonly payload: Uint8Array
}

/**
 * The data begins with byte 0 and a 4-byte id. Or a header holds byte 1 and a GUID.
 *
 * @param header the value of `__key_schema_id` or `__value_schema_id`
 */
export function readFrame(bytes: Uint8Array, header: Uint8Array | null): Frame | null {
  if (header?.[0] === 1 && header.length >= 17) {
    const id = toUuid(header.subarray(1, 17))
    return { id, payload: Uint8Array.from([...header.subarray(17), ...bytes]) }
  }
  if (bytes[0] !== 0 || bytes.length < 5) return null
  let id = 0
  for (let at = 1; at < 5; at++) id = 256 * id + (bytes[at] ?? 0)
  // No schema has id 0, but small 64-bit integers begin with five zeros.
  return id === 0 ? null : { id, payload: bytes.subarray(5) }
}

/** `record[part]`, but several times faster. */
export function partOf<T>(parts: { readonly key: T; readonly value: T }, part: Part): T {
  return part === 'key' ? parts.key : parts.value
}

/** Null if the key or value names no schema. */
export function frameOf(record: Pick<LineRecord, Part | 'headers'>, part: Part): Frame | null {
  const bytes = partOf(record, part)
  if (record.headers.length === 0) return bytes && readFrame(bytes, null)
  const name = part === 'key' ? '__key_schema_id' : '__value_schema_id'
  return (
    bytes && readFrame(bytes, record.headers.findLast(({ key }) => key === name)?.value ?? null)
  )
}

export function writeFrame(id: number, payload: Uint8Array): Uint8Array {
  const bytes = allocate(5 + payload.length)
  bytes[0] = 0
  for (let at = 1; at < 5; at++) bytes[at] = id >>> (32 - 8 * at)
  bytes.set(payload, 5)
  return bytes
}
