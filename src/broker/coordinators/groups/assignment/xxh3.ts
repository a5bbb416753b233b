/**
 * XXH3 with 64 bits and the seed 0 (the xxHash specification, version 0.2.0). Short inputs are
 * mixed as `bigint`. The inner loop for long inputs uses plain numbers, which is far faster.
 */
import { assert } from '#foundation/base'

/** The default secret of the specification. */
const SECRET = Buffer.from(
  'b8fe6c3923a44bbe7c01812cf721ad1cded46de9839097db7240a4a4b7b3671f' +
    'cb79e64eccc0e578825ad07dccff7221b8084674f743248ee03590e6813a264c' +
    '3c2852bb91c300cb88d0658b1b532ea371644897a20df94e3819ef46a9deacd8' +
    'a8fa763fe39c343ff9dcbbc7c70b4f1d8a51e04bcdb45931c89f7ec9d9787364' +
    'eac5ac8334d3ebc3c581a0fffa1363eb170ddd51b7f0da49d316552629d4689e' +
    '2b16be587d47a1fc8ff8b8d17ad031ce45cb3a8f95160428afd7fbcabb4b407e',
  'hex',
)
const SECRET_VIEW = viewOf(SECRET)
const PRIME32_1 = 0x9e37_79b1n
const PRIME64_1 = 0x9e37_79b1_85eb_ca87n
const FIRST_LANES = [
  0xc2b2_ae3dn,
  PRIME64_1,
  0xc2b2_ae3d_27d4_eb4fn,
  0x1656_67b1_9e37_79f9n,
  0x85eb_ca77_c2b2_ae63n,
  0x85eb_ca77n,
  0x27d4_eb2f_1656_67c5n,
  PRIME32_1,
]
const STRIPE_BYTES = 64
const STRIPES_IN_BLOCK = 16

/** Returns the hash as an unsigned number. `input` has at least 4 bytes. */
export function xxh3(input: Buffer): bigint {
  const { length } = input
  assert(length >= 4, `Cannot hash ${length} bytes: at least 4 are needed`)
  if (length <= 8) return hashUpTo8(input)
  if (length <= 16) return hashUpTo16(input)
  const start = BigInt(length) * PRIME64_1
  if (length <= 128) return avalanche(start + mixFromBothEnds(input))
  if (length <= 240) return hashUpTo240(input, start)
  return avalanche(start + mixStripes(input))
}

function hashUpTo8(input: Buffer): bigint {
  const prime = 0x9fb2_1c65_1e98_df25n
  const both = (BigInt(input.readUInt32LE(0)) << 32n) + BigInt(input.readUInt32LE(input.length - 4))
  let hash = both ^ secret(8) ^ secret(16)
  hash = low64((hash ^ rotated(hash, 49n) ^ rotated(hash, 24n)) * prime)
  hash = low64((hash ^ ((hash >> 35n) + BigInt(input.length))) * prime)
  return hash ^ (hash >> 28n)
}

function hashUpTo16(input: Buffer): bigint {
  const first = input.readBigUInt64LE(0) ^ secret(24) ^ secret(32)
  const last = input.readBigUInt64LE(input.length - 8) ^ secret(40) ^ secret(48)
  const swapped = input.readBigUInt64BE(0) ^ SECRET.readBigUInt64BE(24) ^ SECRET.readBigUInt64BE(32)
  return avalanche(BigInt(input.length) + swapped + last + foldedProduct(first, last))
}

function mixFromBothEnds(input: Buffer): bigint {
  let sum = 0n
  for (let at = 0; 2 * at < input.length; at += 16) {
    sum += mix16(input, at, 2 * at) + mix16(input, input.length - at - 16, 2 * at + 16)
  }
  return sum
}

function hashUpTo240(input: Buffer, start: bigint): bigint {
  let sum = start
  for (let at = 0; at < 128; at += 16) sum += mix16(input, at, at)
  sum = avalanche(sum)
  for (let at = 128; at + 16 <= input.length; at += 16) sum += mix16(input, at, at - 125)
  return avalanche(sum + mix16(input, input.length - 16, 119))
}

function mixStripes(input: Buffer): bigint {
  const view = viewOf(input)
  const lanes = BigUint64Array.from(FIRST_LANES)
  const halves = new Float64Array(2 * lanes.length)
  const carry = (lane: bigint, index: number): bigint =>
    low64(lane + BigInt(halves[2 * index] ?? 0) + (BigInt(halves[2 * index + 1] ?? 0) << 32n))

  for (let stripe = 0; (stripe + 1) * STRIPE_BYTES < input.length; stripe++) {
    const inBlock = stripe % STRIPES_IN_BLOCK
    addStripe(halves, view, stripe * STRIPE_BYTES, 8 * inBlock)
    if (inBlock < STRIPES_IN_BLOCK - 1) continue
    for (let index = 0; index < lanes.length; index++) {
      const lane = carry(lanes[index] ?? 0n, index)
      lanes[index] = (lane ^ (lane >> 47n) ^ secret(128 + 8 * index)) * PRIME32_1
    }
    halves.fill(0)
  }
  addStripe(halves, view, input.length - STRIPE_BYTES, 121)

  const keyed = lanes.map((lane, index) => carry(lane, index) ^ secret(11 + 8 * index))
  let sum = 0n
  for (let index = 0; index < keyed.length; index += 2) {
    sum += foldedProduct(keyed[index] ?? 0n, keyed[index + 1] ?? 0n)
  }
  return sum
}

/** `halves` sums the low and the high 32 bits of each lane apart. One block cannot overflow them. */
function addStripe(halves: Float64Array, input: DataView, at: number, secretAt: number): void {
  for (let low = 0; low < halves.length; low += 2) {
    const offset = 4 * low
    const a =
      (input.getInt32(at + offset, true) ^ SECRET_VIEW.getInt32(secretAt + offset, true)) >>> 0
    const b =
      (input.getInt32(at + offset + 4, true) ^
        SECRET_VIEW.getInt32(secretAt + offset + 4, true)) >>>
      0
    const productLow = Math.imul(a, b) >>> 0
    // `a * b` is off by at most 2^11, which the rounding removes.
    const productHigh = Math.round((a * b - productLow) / 2 ** 32)
    const neighbour = at + (offset ^ 8)
    halves[low] = (halves[low] ?? 0) + productLow + input.getUint32(neighbour, true)
    halves[low + 1] = (halves[low + 1] ?? 0) + productHigh + input.getUint32(neighbour + 4, true)
  }
}

function mix16(input: Buffer, at: number, secretAt: number): bigint {
  return foldedProduct(
    input.readBigUInt64LE(at) ^ secret(secretAt),
    input.readBigUInt64LE(at + 8) ^ secret(secretAt + 8),
  )
}

function avalanche(sum: bigint): bigint {
  const value = low64(sum)
  const hash = low64((value ^ (value >> 37n)) * 0x1656_6791_9e37_79f9n)
  return hash ^ (hash >> 32n)
}

function foldedProduct(a: bigint, b: bigint): bigint {
  const product = a * b
  return low64(product) ^ (product >> 64n)
}

function rotated(value: bigint, bits: bigint): bigint {
  return low64(value << bits) | (value >> (64n - bits))
}

function secret(at: number): bigint {
  return SECRET_VIEW.getBigUint64(at, true)
}

function low64(value: bigint): bigint {
  return BigInt.asUintN(64, value)
}

function viewOf(bytes: Buffer): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
}
