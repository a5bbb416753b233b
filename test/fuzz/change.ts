/** Changes of bytes that decoders stumble over: for the frames that attack a node, and for the inputs of single decoders. */
import type { Prng } from '#foundation/base'

/** Bytes that end varints, begin negative numbers, or mean null. */
const BYTES = [0x00, 0x01, 0x02, 0x7f, 0x80, 0xfe, 0xff]
const INT16S = [0, -1, 1, 0x7fff, -0x8000]
const INT32S = [0, -1, 1, 2, 0x7fff_ffff, -0x8000_0000, 1_000_000, 1_000_001, 0x0fff_ffff, 100_000]
const VARINTS = [
  'ffffffffff',
  'ffffffff0f',
  'ffffffff07',
  '8080808080',
  '808080808000',
  '80808080808080808080',
  'ffffffffffffffffff01',
  '00',
].map((hex) => Buffer.from(hex, 'hex'))
/** A tag section in a tag section in …: 200 tagged fields, each within the one before. */
const NESTED_TAGS = nestedTags(60)
const MANY_TAGS = Buffer.concat([Buffer.from('e807', 'hex'), Buffer.alloc(2000)])
/** What is taken from another input at most. */
const OTHER_BYTES_MAX = 8_000

function nestedTags(depth: number): Buffer {
  let bytes = Buffer.from([0])
  for (let i = 0; i < depth; i++) bytes = Buffer.concat([Buffer.from([1, 0, bytes.length]), bytes])
  return bytes
}

/**
 * One change somewhere between `from` and `end` of `out`; the new end. Takes room for 8,000 bytes behind the end.
 *
 * @param other another input, parts of which may come in; none before `otherFrom`
 */
export function changeBytes(
  prng: Prng,
  out: Buffer,
  from: number,
  end: number,
  otherFrom: number,
  other: Buffer,
): number {
  const at = prng.int(from, Math.max(from, end - 1))
  switch (prng.int(0, 15)) {
    case 0:
    case 1:
    case 2:
    case 3:
      out[at] = (out[at] ?? 0) ^ (1 << prng.int(0, 7))
      return Math.max(end, at + 1)
    case 4:
    case 5:
    case 6:
      out[at] = prng.pick(BYTES)
      return Math.max(end, at + 1)
    case 7:
      out.writeInt16BE(prng.pick(INT16S), at)
      return Math.max(end, at + 2)
    case 8:
    case 9:
      out.writeInt32BE(prng.pick(INT32S), at)
      return Math.max(end, at + 4)
    case 10:
      return Math.max(end, at + prng.pick(VARINTS).copy(out, at))
    case 11:
      return at // Cut short.
    case 12:
      return insert(out, at, end, prng.bytes(prng.int(1, 8)))
    case 13: {
      // A tag section where there was none, or in the place of the last.
      const tags = prng.chance(0.5) ? NESTED_TAGS : MANY_TAGS
      const last = Math.max(end - 1, from)
      return prng.chance(0.5) ? last + tags.copy(out, last) : insert(out, at, end, tags)
    }
    case 14: {
      // The rest of another input.
      const cut = prng.int(Math.min(otherFrom, other.length), Math.max(other.length - 1, 0))
      return at + other.copy(out, at, cut, Math.min(other.length, cut + OTHER_BYTES_MAX))
    }
    default: {
      // A part of it doubled.
      const length = Math.min(end - at, prng.int(1, 64))
      return insert(out, at, end, Buffer.from(out.subarray(at, at + length)))
    }
  }
}

function insert(out: Buffer, at: number, end: number, bytes: Buffer): number {
  out.copyWithin(at + bytes.length, at, end)
  bytes.copy(out, at)
  return end + bytes.length
}
