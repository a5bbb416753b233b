/**
 * LEB128 varints, as the protocol (unsigned, for compact lengths and tags) and record batches
 * (zig-zag signed) use them. Positions are byte positions; a reader reports the next one through
 * `next`, because returning a pair would allocate on the hot path.
 */

/** Where the last `read…` call stopped: the position after the varint, or -1 when it was malformed. */
export let next = 0

/** Four varint bytes hold 28 bits. A fifth would overflow JavaScript's 32-bit operators. */
const BITS_OF_FOUR_BYTES = 28

/** Reads an unsigned varint of at most five bytes (32 bits). Sets {@link next} to -1 on bad input. */
export function readUvarint32(buffer: Uint8Array, position: number, end: number): number {
  let value = 0
  for (let shift = 0; shift < BITS_OF_FOUR_BYTES; shift += 7) {
    if (position >= end) return malformed()
    const byte = buffer[position++] as number
    value |= (byte & 0x7f) << shift
    if (byte < 0x80) {
      next = position
      return value
    }
  }
  if (position >= end) return malformed()
  const last = buffer[position++] as number
  if (last > 0x0f) return malformed()
  next = position
  return value + last * 2 ** BITS_OF_FOUR_BYTES
}

/** Reads a zig-zag varint of 32 bits. Sets {@link next} to -1 on bad input. */
export function readVarint32(buffer: Uint8Array, position: number, end: number): number {
  // Most lengths and deltas of records have one or two bytes. This part is short enough to be inlined.
  if (position + 1 < end) {
    const first = buffer[position] as number
    const second = first < 0x80 ? 0 : (buffer[position + 1] as number)
    if (second < 0x80) {
      next = position + 1 + (first >> 7)
      return (((first & 0x7f) | (second << 7)) >>> 1) ^ -(first & 1)
    }
  }
  const raw = readUvarint32(buffer, position, end)
  return (raw >>> 1) ^ -(raw & 1)
}

/**
 * Reads a zig-zag varint of 64 bits as a number (exact within ±2^53).
 * Sets {@link next} to -1 on bad input.
 */
export function readVarint64(buffer: Uint8Array, position: number, end: number): number {
  let low = 0
  for (let shift = 0; shift < BITS_OF_FOUR_BYTES; shift += 7) {
    if (position >= end) return malformed()
    const byte = buffer[position++] as number
    low |= (byte & 0x7f) << shift
    if (byte < 0x80) {
      next = position
      return (low >>> 1) ^ -(low & 1)
    }
  }
  return readHighBytes(buffer, position, end, low)
}

/** Reads bytes five to ten of a 64-bit varint. `low` is the value of the first four. */
function readHighBytes(buffer: Uint8Array, position: number, end: number, low: number): number {
  let high = 0
  let scale = 1
  for (let i = 4; i < 10; i++) {
    if (position >= end) return malformed()
    const byte = buffer[position++] as number
    if (i === 9 && byte > 1) return malformed()
    high += (byte & 0x7f) * scale
    scale *= 0x80
    if (byte < 0x80) {
      next = position
      const half = high * 0x800_0000 + (low >>> 1)
      return (low & 1) === 1 ? -half - 1 : half
    }
  }
  return malformed()
}

function malformed(): number {
  next = -1
  return 0
}

/** The number of bytes that {@link writeUvarint} writes for `value`. */
export function uvarintSize(value: number): number {
  let size = 1
  while (value >= 0x80) {
    value = Math.floor(value / 0x80)
    size += 1
  }
  return size
}

/** The number of bytes that {@link writeVarint} writes for `value`. */
export function varintSize(value: number): number {
  const magnitude = value >= 0 ? value : -value - 1
  return magnitude < 0x40 ? 1 : 1 + uvarintSize(Math.floor(magnitude / 0x40))
}

/** Writes an unsigned varint; returns the position after it. */
export function writeUvarint(buffer: Uint8Array, value: number, position: number): number {
  while (value >= 0x80) {
    buffer[position++] = (value % 0x80) | 0x80
    value = Math.floor(value / 0x80)
  }
  buffer[position++] = value
  return position
}

/**
 * Writes a zig-zag varint (0, -1, 1, -2 … become 0, 1, 2, 3 …) and returns the position after it.
 * The code avoids doubling the value, so the result is exact within ±2^53.
 */
export function writeVarint(buffer: Uint8Array, value: number, position: number): number {
  // Most lengths and deltas have one or two bytes, and need no arithmetic with doubles.
  if (value >= -0x2000 && value < 0x2000) {
    const zigZag = (value << 1) ^ (value >> 31)
    if (zigZag >= 0x80) buffer[position++] = zigZag | 0x80
    buffer[position] = zigZag < 0x80 ? zigZag : zigZag >> 7
    return position + 1
  }
  const sign = value >= 0 ? 0 : 1
  const magnitude = sign === 0 ? value : -value - 1
  const low = ((magnitude % 0x40) << 1) | sign
  buffer[position++] = low | 0x80
  return writeUvarint(buffer, Math.floor(magnitude / 0x40), position)
}
