/** Cuts the values and headers of jobs and outbox messages to what a list shows. */
import { toHex, toText } from '#client/decoding'
import type { JobValue, ListedJob } from '../contract/index.ts'

const HEADERS_MAX = 20
const HEADER_BYTES_MAX = 200

export function shownHeaders(
  headers: ReadonlyArray<{ readonly key: string; readonly value: Buffer | null }>,
): ListedJob['headers'] {
  const rows = headers.slice(0, HEADERS_MAX).map(({ key, value }) => ({
    key: cut(key, HEADER_BYTES_MAX),
    value: value && shownValue(value, HEADER_BYTES_MAX),
  }))
  return { rows, total: headers.length }
}

export function cut(text: string, lengthMax: number): string {
  return text.length > lengthMax ? `${text.slice(0, lengthMax)}…` : text
}

export function shownValue(value: Buffer, bytesMax: number): JobValue {
  const start = value.subarray(0, bytesMax)
  const isCut = start.length < value.length
  return { text: toText(start, isCut) ?? toHex(start), sizeBytes: value.length, isCut }
}
