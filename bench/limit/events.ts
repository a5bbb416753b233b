/** Records that compress as real ones do: events of a web shop, as JSON of 200 bytes. */
import { buffer } from 'node:stream/consumers'
import { createZstdCompress } from 'node:zlib'
import { BATCH_HEADER_SIZE, BATCH_PREFIX_SIZE, buildBatch } from '#kafka/records'
import type { Codec } from '#kafka/records'
import { crc32c } from '../lib/native-crc.ts'

export const EVENT_BYTES = 200

const TYPES = ['page_view', 'search', 'add_to_cart', 'checkout', 'payment', 'login']
const COUNTRIES = ['DE', 'US', 'BR', 'IN', 'JP', 'FR', 'NG', 'GB']
const WORDS =
  'red blue green small large cotton steel wooden shirt lamp table shoe kettle cable chair book garden winter gift sale'.split(
    ' ',
  )

/** The same number gives the same event. */
export function event(number: number): Buffer {
  let state = Math.imul(number + 1, 0x9e37_79b1)
  const below = (end: number): number => {
    state = Math.imul(state ^ (state >>> 15), 0x85eb_ca6b) + 0x6d2b_79f5
    return (state >>> 8) % end
  }
  const oneOf = (words: readonly string[]) => words[below(words.length)]
  const hex = () => below(0x100_0000).toString(16).padStart(6, '0')
  const json = JSON.stringify({
    id: `${hex()}-${hex()}-${hex()}`,
    time: new Date(1_800_000_000_000 + number * 7).toISOString(),
    type: oneOf(TYPES),
    user: below(1_000_000),
    country: oneOf(COUNTRIES),
    price: below(20_000) / 100,
    item: Array.from({ length: 20 }, () => oneOf(WORDS)).join(' '),
  })
  return Buffer.from(`${json.slice(0, EVENT_BYTES - 2)}"}`)
}

/** A batch of the events from number `first` on. Uncompressed ones of the same count have the same size. */
export async function eventBatch(
  count: number,
  codec: Codec = 'uncompressed',
  first = 0,
): Promise<Buffer> {
  const timestampMs = Date.now()
  const records = Array.from({ length: count }, (_, index) => ({
    key: null,
    value: event(first + index),
    timestampMs,
  }))
  return codec === 'zstd' ? withStreamedZstd(buildBatch(records)) : buildBatch(records, { codec })
}

/** Positions in a batch. */
export const AT = { batchLength: 8, crc: 17, attributes: 21, recordCount: 57 }
/** By their number in a batch's attributes. */
export const CODECS: readonly Codec[] = ['uncompressed', 'gzip', 'snappy', 'lz4', 'zstd']

/** Java's producer compresses into a stream, so its frames do not tell the size of their content. */
async function withStreamedZstd(plain: Buffer): Promise<Buffer> {
  const stream = createZstdCompress()
  stream.write(plain.subarray(BATCH_HEADER_SIZE))
  stream.flush(() => stream.end())
  const batch = Buffer.concat([plain.subarray(0, BATCH_HEADER_SIZE), await buffer(stream)])
  batch.writeInt32BE(batch.length - BATCH_PREFIX_SIZE, AT.batchLength)
  batch.writeInt16BE(CODECS.indexOf('zstd'), AT.attributes)
  batch.writeUInt32BE(crc32c(batch.subarray(AT.attributes)), AT.crc)
  return batch
}
