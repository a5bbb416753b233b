/** Changes a few values of a sound request. It stays well-formed: each value fits its field. */
import {
  INT16_MAX,
  INT32_MAX,
  INT32_MIN,
  INT64_MAX,
  INT64_MIN,
  METADATA_TOPIC_ID,
  unreachable,
  uuidFromBytes,
  ZERO_UUID,
} from '#foundation/base'
import type { Prng, Uuid } from '#foundation/base'
import { STRING_BYTES_MAX } from '#kafka/codec'
import type { Type } from '#kafka/codec'
import { mutateBatch } from '../../test/fuzz/batches.ts'
import type { Slot } from './drafts.ts'

/** Our encoder writes only UTF-8. So runs of this character stand for as many bytes of 0xFF. */
const BAD = '\x7f'
const BAD_RUN = BAD.repeat(4)
/** A bad byte has three bytes once it is decoded. */
const BAD_BYTES_MAX = Math.floor(STRING_BYTES_MAX / 3)

/** Strings that a node must be able to store and to pass on. */
export const ODD_NAMES = [
  'x'.repeat(STRING_BYTES_MAX),
  '🌊'.repeat(STRING_BYTES_MAX / 4),
  BAD.repeat(BAD_BYTES_MAX),
  `latin-${BAD_RUN}`,
  'n'.repeat(249),
  '__proto__',
  'a:b/../c\n\0"',
]
/** Fits its field, but no longer once it is decoded. */
export const OUTGROWING = BAD.repeat(11_000)

const STRINGS = [...ODD_NAMES, OUTGROWING, OUTGROWING, '', '', ' ', '.', '*', '(a*)*b', '-1']
const SIZES = [0, 1, 2, 100, STRING_BYTES_MAX + 1, 1_100_000]
const RANGES = {
  int8: [-128, 127],
  int16: [-INT16_MAX - 1, INT16_MAX],
  uint16: [0, 2 ** 16 - 1],
  int32: [INT32_MIN, INT32_MAX],
  uint32: [0, 2 ** 32 - 1],
  int64: [INT64_MIN, INT64_MAX],
} as const
const LARGE_INT64S = [INT32_MAX, 2 ** 32, 2 ** 53 - 2, 2 ** 53 - 1, 2 ** 53, 2 ** 62]
const FLOATS = [0, -1, 0.5, 5e-324, 2 ** 63, 1e308, Infinity, -Infinity, NaN]
const COPIES = [2, 2, 2, 3, 20]

/** What else exists in the cluster. A real name in the wrong place gets further than a wild one. */
export interface RealValues {
  name(): string
  topicId(): Uuid
}

/** Puts the bytes of 0xFF into an encoded message. */
export function withBadBytes(bytes: Buffer): Buffer {
  for (let at = bytes.indexOf(BAD_RUN); at >= 0; at = bytes.indexOf(BAD_RUN, at)) {
    while (bytes[at] === BAD.charCodeAt(0)) bytes[at++] = 0xff
  }
  return bytes
}

export function makeExtreme(prng: Prng, slot: Slot, real: RealValues): void {
  const { type, isNullable } = slot
  slot.set(isNullable && prng.chance(0.2) ? null : extremeOf(prng, type, slot.value, real))
}

function extremeOf(prng: Prng, { kind }: Type, sound: unknown, real: RealValues): unknown {
  switch (kind) {
    case 'int8':
    case 'int16':
    case 'uint16':
    case 'int32':
    case 'uint32':
    case 'int64': {
      const [min, max] = RANGES[kind]
      const near = [-2, -1, 0, 1, Number(sound) - 1, Number(sound) + 1, prng.int(2, 9)]
      const far = [min, max, max, max - 1, ...(kind === 'int64' ? LARGE_INT64S : [])]
      return Math.min(max, Math.max(min, prng.pick(prng.chance(0.5) ? near : far)))
    }
    case 'float64':
      return prng.pick(FLOATS)
    case 'bool':
      return sound !== true
    case 'uuid':
      return prng.pick([
        ZERO_UUID,
        METADATA_TOPIC_ID,
        uuidFromBytes(prng.bytes(16), 0),
        real.topicId(),
      ])
    case 'string':
      return prng.chance(0.3) ? real.name() : prng.pick(STRINGS)
    case 'bytes':
      return Buffer.alloc(prng.pick(SIZES), prng.pick([0, 0xff]))
    case 'records':
      return Buffer.isBuffer(sound) ? extremeBatches(prng, sound) : sound
    case 'array': {
      const items = (sound ?? []) as unknown[]
      return Array.from({ length: prng.chance(0.4) ? 0 : prng.pick(COPIES) }, () => items).flat()
    }
    case 'struct':
      return sound
    default:
      return unreachable(kind)
  }
}

function extremeBatches(prng: Prng, batch: Buffer): Buffer {
  if (prng.chance(0.2)) return Buffer.concat(prng.chance(0.5) ? [] : [batch, batch])
  mutateBatch(prng, batch, 0, batch.length)
  return batch
}
