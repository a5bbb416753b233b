/**
 * Reads and writes 64-bit integers, and defines the limits of the integer types. We hold the
 * protocol's int64 values as `number`, because `bigint` is too slow for the hot path. Offsets,
 * timestamps and ids stay below 2^53. The two sentinels below survive a round trip too.
 */

/** Kafka's `Long.MAX_VALUE`. Written back as 0x7fff_ffff_ffff_ffff. */
export const INT64_MAX = 2 ** 63
/** Kafka's `Long.MIN_VALUE`. */
export const INT64_MIN = -(2 ** 63)
export const INT32_MAX = 2 ** 31 - 1
export const INT32_MIN = -(2 ** 31)
export const INT16_MAX = 2 ** 15 - 1

/** Reads a big-endian int64. Values beyond ±2^53 lose their low bits; ±2^63 stay recognisable. */
export function readInt64(buffer: Buffer, position: number): number {
  return buffer.readInt32BE(position) * 0x1_0000_0000 + buffer.readUInt32BE(position + 4)
}

/** Writes a big-endian int64, saturating at the two ends of the range. */
export function writeInt64(buffer: Buffer, value: number, position: number): void {
  if (!(position >= 0 && position + 8 <= buffer.length)) {
    throw new RangeError(`Cannot write an int64 at byte ${position} of ${buffer.length}`)
  }
  if ((value | 0) === value) return putHalves(buffer, value >> 31, value, position)
  const high = Math.floor(value / 0x1_0000_0000)
  if (value >= INT64_MAX) putHalves(buffer, INT32_MAX, -1, position)
  else if (value <= INT64_MIN) putHalves(buffer, INT32_MIN, 0, position)
  else putHalves(buffer, high | 0, (value - high * 0x1_0000_0000) | 0, position)
}

/** {@link writeInt64} for a DataView. */
export function setInt64(view: DataView, position: number, value: number): void {
  const high = Math.floor(value / 0x1_0000_0000)
  view.setInt32(position, Math.max(INT32_MIN, Math.min(high, INT32_MAX)))
  view.setInt32(position + 4, high > INT32_MAX ? -1 : high < INT32_MIN ? 0 : value)
}

function putHalves(buffer: Buffer, high: number, low: number, position: number): void {
  putInt32(buffer, high, position)
  putInt32(buffer, low, position + 4)
}

/**
 * Writes a big-endian int32 or uint32. The caller must know that it fits the buffer. Buffer's own
 * methods check their arguments, which costs more than the writing.
 */
export function putInt32(buffer: Buffer, value: number, position: number): void {
  buffer[position] = value >> 24
  buffer[position + 1] = value >> 16
  buffer[position + 2] = value >> 8
  buffer[position + 3] = value
}
