/**
 * The primitive types: numbers, ids, strings, bytes.
 *
 * Every string that was read can be written again, in any version. That takes care, because strings
 * grow: as in Apache Kafka (`Readable.readString`), a byte that is not UTF-8 becomes U+FFFD, which
 * takes three bytes. A string that outgrows the limit in this way is cut.
 */
import { assert, uuidFromBytes, uuidToBytes, ZERO_UUID } from '#foundation/base'
import type { Uuid } from '#foundation/base'
import { UnwritableError, WireError } from './reader.ts'
import type { Reader } from './reader.ts'
import type { Codec, Context, Kind, Type } from './types.ts'
import { SHORT_STRING_BYTES } from './writer.ts'
import type { Writer } from './writer.ts'

function primitive<T>(
  kind: Kind,
  initial: T,
  sizeMin: number,
  read: (r: Reader) => T,
  write: (w: Writer, v: T) => void,
): Type<T> {
  const codec: Codec = { sizeMin, read, write }
  return { kind, initial, codec: () => codec }
}

export const int8 = primitive<number>(
  'int8',
  0,
  1,
  (r) => r.int8(),
  (w, v) => w.int8(v),
)
export const int16 = primitive<number>(
  'int16',
  0,
  2,
  (r) => r.int16(),
  (w, v) => w.int16(v),
)
export const uint16 = primitive<number>(
  'uint16',
  0,
  2,
  (r) => r.uint16(),
  (w, v) => w.uint16(v),
)
export const int32 = primitive<number>(
  'int32',
  0,
  4,
  (r) => r.int32(),
  (w, v) => w.int32(v),
)
export const uint32 = primitive<number>(
  'uint32',
  0,
  4,
  (r) => r.uint32(),
  (w, v) => w.uint32(v),
)
export const int64 = primitive<number>(
  'int64',
  0,
  8,
  (r) => r.int64(),
  (w, v) => w.int64(v),
)
export const float64 = primitive<number>(
  'float64',
  0,
  8,
  (r) => r.float64(),
  (w, v) => w.float64(v),
)
export const bool = primitive<boolean>(
  'bool',
  false,
  1,
  (r) => r.bool(),
  (w, v) => w.bool(v),
)

const UUID_BYTES = 16
export const uuid: Type<Uuid> = { kind: 'uuid', initial: ZERO_UUID, codec: uuidCodec }

/** Request after request has the same topic id, and converting one takes a call into Node. */
function uuidCodec(): Codec {
  let [lastRead, lastWritten] = [ZERO_UUID, ZERO_UUID]
  const readBytes = new Uint8Array(UUID_BYTES)
  let writtenBytes: Uint8Array = new Uint8Array(UUID_BYTES)
  return {
    sizeMin: UUID_BYTES,
    read(reader) {
      const { buffer, position } = reader
      reader.skip(UUID_BYTES)
      let isSame = true
      for (let i = 0; i < UUID_BYTES; i++) {
        const byte = buffer[position + i] as number
        isSame &&= byte === readBytes[i]
        readBytes[i] = byte
      }
      return isSame ? lastRead : (lastRead = uuidFromBytes(buffer, position))
    },
    write(writer, value) {
      if (value !== lastWritten) writtenBytes = uuidToBytes(value as Uuid)
      lastWritten = value as Uuid
      writer.bytes(writtenBytes)
    },
  }
}

export function notNull<T>(value: T | null, what: string): T {
  if (value === null)
    throw new WireError(`Cannot read a null ${what}: the version does not allow null`)
  return value
}

/** Kafka's bound for every string; the old encoding has no room for more. */
export const STRING_BYTES_MAX = 0x7fff
/** The most bytes that UTF-8 needs for one UTF-16 code unit. */
const UNIT_BYTES_MAX = 3

/** The longest start of `value` that has whole characters and at most `bytesMax` bytes of UTF-8. */
export function cutString(value: string, bytesMax = STRING_BYTES_MAX): string {
  if (value.length * UNIT_BYTES_MAX <= bytesMax || Buffer.byteLength(value) <= bytesMax)
    return value
  return value.slice(0, new TextEncoder().encodeInto(value, new Uint8Array(bytesMax)).read)
}

function readLength(reader: Reader, flexible: boolean, wide: boolean): number {
  const length = flexible ? reader.uvarint() - 1 : wide ? reader.int32() : reader.int16()
  if (length < -1) throw new WireError(`Cannot read a field of length ${length}`)
  return length
}

export function writeLength(
  writer: Writer,
  length: number,
  flexible: boolean,
  wide: boolean,
): void {
  if (!wide && length > STRING_BYTES_MAX) {
    throw new UnwritableError(
      `Cannot write a string of ${length} bytes: at most ${STRING_BYTES_MAX}`,
    )
  }
  if (flexible) writer.uvarint(length + 1)
  else if (wide) writer.int32(length)
  else writer.int16(length)
}

function stringCodec({ flexible, nullable }: Context, isText: boolean): Codec {
  // Request after request has the same client id and the same topic.
  let last = ''
  return {
    sizeMin: flexible ? 1 : 2,
    read(reader) {
      const length = readLength(reader, flexible, false)
      if (length < 0) return nullable ? null : notNull(null, 'string')
      if (length > STRING_BYTES_MAX) {
        throw new WireError(`Cannot read a string of ${length} bytes: at most ${STRING_BYTES_MAX}`)
      }
      const whole = reader.utf8(length, last)
      if (length <= SHORT_STRING_BYTES) last = whole
      const value = cutString(whole)
      if (value.length < whole.length && !isText) reader.hasCutString = true
      return value
    },
    write(writer, value) {
      if (value === null) {
        assert(nullable, 'Cannot write a null string in this version')
        return writeLength(writer, -1, flexible, false)
      }
      const written = isText ? cutString(value as string) : (value as string)
      const size = Buffer.byteLength(written)
      writeLength(writer, size, flexible, false)
      writer.utf8(written, size)
    },
  }
}

function bytesCodec({ flexible, nullable }: Context): Codec {
  return {
    sizeMin: flexible ? 1 : 4,
    read(reader) {
      const length = readLength(reader, flexible, true)
      if (length < 0) return nullable ? null : notNull(null, 'bytes')
      return reader.bytes(length)
    },
    write(writer, value) {
      if (value === null) {
        assert(nullable, 'Cannot write null bytes in this version')
        return writeLength(writer, -1, flexible, true)
      }
      if (Array.isArray(value)) {
        const parts = value as Buffer[]
        let size = 0
        for (const part of parts) size += part.length
        writeLength(writer, size, flexible, true)
        for (const part of parts) writer.bytes(part)
        return
      }
      const bytes = value as Uint8Array
      writeLength(writer, bytes.length, flexible, true)
      writer.bytes(bytes)
    },
  }
}

/** A name, an id or a value: every character counts. Writing one that is too long throws. */
export const string: Type<string> = {
  kind: 'string',
  initial: '',
  codec: (context) => stringCodec(context, false),
}
/**
 * A string for people to read, such as an error message that quotes a request. One that is too long
 * just loses its end, when it is read and when it is written.
 */
export const text: Type<string> = { ...string, codec: (context) => stringCodec(context, true) }
export const bytes: Type<Buffer, Uint8Array> = {
  kind: 'bytes',
  initial: Buffer.alloc(0),
  codec: bytesCodec,
}
/** Record batches, opaque. Encoding also takes several buffers, written one after another. */
export const records: Type<Buffer | null, Uint8Array | readonly Uint8Array[] | null> = {
  kind: 'records',
  initial: null,
  nullableSince: 0,
  codec: bytesCodec,
}

/** Record batches that may be empty but never null. */
export const requiredRecords: Type<Buffer, Uint8Array | readonly Uint8Array[]> = {
  kind: 'records',
  initial: Buffer.alloc(0),
  codec: bytesCodec,
}
