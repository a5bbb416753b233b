import { foldForCrc32c } from './crc32c-fold.ts'

/**
 * CRC-32C (Castagnoli), the checksum of record batches and producer snapshots.
 *
 * Calls below {@link NATIVE_FROM} bytes run in JavaScript: crossing into native code costs more than
 * it saves there. Bun and Deno lack `zlib.crc32c`, so there all calls do, with equal results.
 */
const NATIVE_FROM = 192
/** From this size on, it pays to fold the bytes into a few kilobytes first. */
const FOLD_FROM = 16 * 1024

/** A CRC is a polynomial with x^0 in its highest bit. This is the divisor without its x^32. */
const DIVISOR = 0x82f6_3b78
const TABLE = makeTable()

function timesX(polynomial: number): number {
  return (polynomial >>> 1) ^ (-(polynomial & 1) & DIVISOR)
}

/** Eight rows of 256. Row `n` has the CRC of each byte with `n` zeros after it ("slicing by 8"). */
function makeTable(): Int32Array {
  const table = new Int32Array(8 * 256)
  for (let n = 0; n < 256; n++) {
    let crc = n
    for (let bit = 0; bit < 8; bit++) crc = timesX(crc)
    table[n] = crc
  }
  for (let n = 256; n < table.length; n++) {
    const above = table[n - 256] as number
    table[n] = (above >>> 8) ^ (table[above & 0xff] as number)
  }
  return table
}

type Native = (data: Uint8Array, previous?: number) => number
/** Loaded for the first call that needs it, which takes milliseconds. */
let native: Native | null | undefined

function loadNative(): Native | null {
  return (process.getBuiltinModule('node:zlib') as { crc32c?: Native }).crc32c ?? null
}

function crc32cInJs(buffer: Uint8Array, start: number, end: number, previous: number): number {
  let crc = ~previous
  let at = start
  for (; at + 8 <= end; at += 8) {
    crc =
      entry(7, crc ^ (buffer[at] as number)) ^
      entry(6, (crc >>> 8) ^ (buffer[at + 1] as number)) ^
      entry(5, (crc >>> 16) ^ (buffer[at + 2] as number)) ^
      entry(4, (crc >>> 24) ^ (buffer[at + 3] as number)) ^
      entry(3, buffer[at + 4] as number) ^
      entry(2, buffer[at + 5] as number) ^
      entry(1, buffer[at + 6] as number) ^
      entry(0, buffer[at + 7] as number)
  }
  for (; at < end; at++) crc = entry(0, crc ^ (buffer[at] as number)) ^ (crc >>> 8)
  return ~crc >>> 0
}

function entry(row: number, byte: number): number {
  return TABLE[(row << 8) | (byte & 0xff)] as number
}

/**
 * The CRC-32C of `buffer[start, end)`, as an unsigned 32-bit number.
 *
 * @param previous the CRC of the bytes that come before these
 */
export function crc32c(buffer: Uint8Array, start = 0, end = buffer.length, previous = 0): number {
  if (end - start < NATIVE_FROM) return crc32cInJs(buffer, start, end, previous)
  const folded =
    end - start < FOLD_FROM ? null : foldForCrc32c(buffer.subarray(start, end), previous)
  if (folded !== null) return crc32c(folded, 0, folded.length, 0xffff_ffff)
  if (native === undefined) native = loadNative()
  if (native === null) return crc32cInJs(buffer, start, end, previous)
  return native(buffer.subarray(start, end), previous)
}

/** Entry `n` is x^(8 * 2^n). They are computed when first needed. */
const POWERS = [0x0080_0000]

/** The CRC of two messages in a row, from their CRCs and the size of the second. */
export function joinCrc32c(first: number, second: number, secondBytes: number): number {
  let shifted = first
  // Each byte of the second message multiplies the first CRC by x^8.
  for (let rest = secondBytes, n = 0; rest > 0; rest = Math.floor(rest / 2), n++) {
    const power = POWERS[n] as number
    if (rest % 2 === 1) shifted = times(shifted, power)
    if (n + 1 === POWERS.length) POWERS.push(times(power, power))
  }
  return (shifted ^ second) >>> 0
}

function times(left: number, right: number): number {
  let product = 0
  for (let bit = 0; bit < 32; bit++) product = timesX(product) ^ (-((left >>> bit) & 1) & right)
  return product
}
