/**
 * Converts fetched records into the `Message` objects that the page shows, truncated to a size
 * limit. Pure.
 */
import type { Bytes, Message } from '../contract/index.ts'
import type { ChunkRecord } from './chunk.ts'

/** A list gets only the beginning of each record, so that a large one cannot freeze the page. */
export const PREVIEW = { bytes: 4_096, headers: 32, headerBytes: 256 }
export const WHOLE = { bytes: Infinity, headers: Infinity, headerBytes: Infinity }

export function messageOf(partition: number, record: ChunkRecord, limits: typeof PREVIEW): Message {
  return {
    partition,
    offset: record.offset,
    timestampMs: record.timestampMs,
    key: bytesOf(record.key, limits.bytes, record.decoded?.key?.text),
    value: bytesOf(record.value, limits.bytes, record.decoded?.value?.text),
    headers: record.headers.slice(0, limits.headers).map(({ key, value }) => ({
      key: key.length > limits.headerBytes ? `${key.slice(0, limits.headerBytes)}…` : key,
      value: bytesOf(value, limits.headerBytes),
    })),
    headerCount: record.headers.length,
    transaction: record.transaction ?? null,
  }
}

function bytesOf(buffer: Buffer | null, limit: number, decoded?: string): Bytes | null {
  if (buffer === null) return null
  const bytes = { base64: buffer.subarray(0, limit).toString('base64'), size: buffer.length }
  return decoded === undefined ? bytes : { ...bytes, decoded: decoded.slice(0, limit) }
}
