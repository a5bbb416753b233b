/**
 * Encoding helpers for the records of all coordinators: the int16 prefix of keys and values, 64-bit
 * hashes, and Highwater's own tagged field.
 */
import { field, int32, Writer } from '#kafka/codec'
import type { Message, Type } from '#kafka/codec'

/** A record to append. */
export interface DraftRecord {
  readonly key: Buffer
  /** null deletes the key. */
  readonly value: Buffer | null
}

/** Encodes a key or value. The int16 `prefix` is the type of a key, or the version of a value. */
export function encodePrefixed<D>(
  prefix: number,
  schema: Message<unknown, D>,
  version: number,
  draft: D,
): Buffer {
  const writer = new Writer()
  writer.int16(prefix)
  schema.encode(writer, version, draft)
  return writer.toBuffer()
}

/** The history epoch of a position that is taken as it is. */
export const NO_HISTORY = -1

/** Highwater's own tag in the records of coordinators. Apache Kafka skips it, and counts from 0. */
export const OWN_TAG = 10_000

/** @param since the first flexible version of the record */
export function historyEpochField(since: number) {
  return field(int32, { since, tag: OWN_TAG, default: NO_HISTORY })
}

/** The hash in a record. The usual `int64` is a number, and would lose the low bits. */
export const hash64: Type<bigint> = {
  kind: 'int64',
  initial: 0n,
  codec: () => ({
    sizeMin: 8,
    read: (reader) => reader.bytes(8).readBigInt64BE(),
    write(writer, hash: bigint) {
      writer.int32(Number(hash >> 32n))
      writer.uint32(Number(BigInt.asUintN(32, hash)))
    },
  }),
}

/** How `highwater dump` shows a type of record. `subject` says what the second string of the key is, if it has one. */
export type RecordLayout = readonly [
  name: string,
  value: Message<unknown, unknown>,
  subject?: 'member' | 'regex',
]
