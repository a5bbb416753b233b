/**
 * Encodes, decodes and compares a key and its value in the byte form that a store's memory pages
 * hold. Also has a reusable scratch buffer.
 *
 * The value is UTF-8. The key is CESU-8, which encodes each UTF-16 code unit by itself. So the
 * bytes of keys sort as JavaScript's strings do, and a lone surrogate survives encoding and
 * decoding.
 */
import { newSlab } from './pool.ts'
import type { Slab } from './pool.ts'

const CAPACITY_MIN = 4096
/** A larger buffer is not kept for the next use. */
const KEPT_BYTES_MAX = 4 * 1024 * 1024
/** Below this, a loop is faster than a call into the runtime. */
const SHORT_BYTES = 128

/** A buffer that is used again and again, by code that does not wait in between. */
export class Scratch {
  slab = newSlab(0)

  /** Makes room for `sizeBytes`, and keeps the first `keptBytes`. */
  reserve(sizeBytes: number, keptBytes = 0): Slab {
    const { bytes } = this.slab
    if (sizeBytes <= bytes.length && (keptBytes > 0 || bytes.length <= KEPT_BYTES_MAX))
      return this.slab
    this.slab = newSlab(Math.max(CAPACITY_MIN, sizeBytes, 2 * keptBytes))
    bytes.copy(this.slab.bytes, 0, 0, keptBytes)
    return this.slab
  }
}

/** The key lies in `slab` from `start` to `keyEnd`, and the value from there to `end`. */
export class Entry {
  readonly scratch = new Scratch()
  slab = this.scratch.slab
  start = 0
  keyEnd = 0
  end = 0

  get bytes(): Buffer {
    return this.slab.bytes
  }

  get keyBytes(): number {
    return this.keyEnd - this.start
  }

  get valueBytes(): number {
    return this.end - this.keyEnd
  }

  key(): string {
    const { bytes, start, keyEnd } = this
    const key = bytes.toString('utf8', start, keyEnd)
    // Only surrogates are no valid UTF-8.
    return key.includes('\ufffd') ? decodeCesu(bytes, start, keyEnd) : key
  }

  value(): string {
    return this.bytes.toString('utf8', this.keyEnd, this.end)
  }

  /** @param value has no lone surrogate, as no result of `JSON.stringify` has */
  encode(key: string, value = ''): this {
    const slab = this.scratch.reserve(3 * (key.length + value.length))
    const { bytes } = slab
    let at = 0
    for (let index = 0; index < key.length; index++) {
      const unit = key.charCodeAt(index)
      if (unit < 0x80) bytes[at++] = unit
      else {
        if (unit < 0x800) bytes[at++] = 0xc0 | (unit >> 6)
        else {
          bytes[at++] = 0xe0 | (unit >> 12)
          bytes[at++] = 0x80 | ((unit >> 6) & 0x3f)
        }
        bytes[at++] = 0x80 | (unit & 0x3f)
      }
    }
    return this.point(slab, 0, at, value === '' ? 0 : bytes.write(value, at))
  }

  point(slab: Slab, start: number, keyBytes: number, valueBytes: number): this {
    this.slab = slab
    this.start = start
    this.keyEnd = start + keyBytes
    this.end = start + keyBytes + valueBytes
    return this
  }

  /** Negative if the key in these bytes comes before this entry's key, and 0 if they are equal. */
  orderOf(other: DataView, otherStart: number, otherBytes: number): number {
    const { start, keyBytes } = this
    const { view } = this.slab
    const common = Math.min(keyBytes, otherBytes)
    let at = 0
    while (at + 4 <= common && other.getInt32(otherStart + at) === view.getInt32(start + at))
      at += 4
    for (; at < common; at++) {
      const order = other.getUint8(otherStart + at) - view.getUint8(start + at)
      if (order !== 0) return order
    }
    return otherBytes - keyBytes
  }
}

export function copyBytes(from: Slab, start: number, to: Slab, at: number, size: number): void {
  if (size > SHORT_BYTES) return void from.bytes.copy(to.bytes, at, start, start + size)
  const source = from.view
  const target = to.view
  let done = 0
  for (; done + 4 <= size; done += 4)
    target.setInt32(at + done, source.getInt32(start + done, true), true)
  for (; done < size; done++) target.setUint8(at + done, source.getUint8(start + done))
}

function decodeCesu(bytes: Buffer, start: number, end: number): string {
  const units = Buffer.alloc(2 * (end - start))
  let size = 0
  for (let at = start; at < end;) {
    let unit = bytes[at++] as number
    const moreCount = unit < 0x80 ? 0 : unit < 0xe0 ? 1 : 2
    if (moreCount > 0) unit &= 0x3f >> moreCount
    for (let count = 0; count < moreCount; count++)
      unit = (unit << 6) | ((bytes[at++] as number) & 0x3f)
    size = units.writeUInt16LE(unit, size)
  }
  return units.toString('utf16le', 0, size)
}
