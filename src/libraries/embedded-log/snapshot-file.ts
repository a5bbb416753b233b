/**
 * Reads and writes the file of one snapshot.
 *
 * File format: magic (8 bytes), CRC-32C of all that follows (4), offset (8), size of the data (8),
 * the data.
 */
import { crc32c, inChunksOf, joinCrc32c, readInt64, writeInt64 } from '#foundation/base'
import { DiskError } from '#foundation/io'
import type { Disk, DiskFile } from '#foundation/io'
import { LogError } from '#storage/log'
import { dataOf, readIfWhole, SNAPSHOT_CHUNK_BYTES } from '#libraries/state-machine'
import type { ReadSnapshot, SnapshotData, SnapshotReader, StateAt } from '#libraries/state-machine'

const MAGIC = Buffer.from('HWSNAP\u0000\u0001', 'latin1')
const CRC_POSITION = 8
const OFFSET_POSITION = 12
const SIZE_POSITION = 20
/** The size of the header. Its CRC, offset and size are enough to identify a snapshot. */
export const SNAPSHOT_HEADER_BYTES = 28
/** `loadSnapshot` returns one Buffer, and Node's `readFile` cannot read a file of 2 GiB. */
const DATA_BYTES_MAX = 2 ** 31 - 1 - SNAPSHOT_HEADER_BYTES
/** A commit's flush can wait in the device's queue behind a snapshot's, so that must stay small. */
const UNFLUSHED_BYTES_MAX = 4 * SNAPSHOT_CHUNK_BYTES

/** Copies a program's bytes. Throws LogError INVALID, TOO_LARGE. */
export function copyOfData(data: Uint8Array): SnapshotData {
  if (!(data instanceof Uint8Array)) {
    const message = `Cannot save a snapshot: its data is ${typeof data}, need a Uint8Array`
    throw new LogError('INVALID', message)
  }
  checkSize(data.length)
  return dataOf(Buffer.from(data))
}

/** Resolves with the size of the file, when its content is durable. Rejects with DiskError, LogError. */
export async function writeSnapshotFile(
  disk: Disk,
  path: string,
  offset: number,
  data: SnapshotData,
): Promise<number> {
  const file = disk.open(path, 'create')
  try {
    file.truncate(0)
    let [sizeBytes, crc] = [0, 0]
    for await (const chunk of inChunksOf(SNAPSHOT_CHUNK_BYTES, data.chunks())) {
      checkSize(sizeBytes + chunk.length)
      if (sizeBytes > 0 && sizeBytes % UNFLUSHED_BYTES_MAX === 0) await file.sync()
      await file.writeAsync([chunk], SNAPSHOT_HEADER_BYTES + sizeBytes)
      sizeBytes += chunk.length
      crc = crc32c(chunk, 0, chunk.length, crc)
    }
    await file.writeAsync([headerOf(offset, sizeBytes, crc)], 0)
    await file.sync()
    return SNAPSHOT_HEADER_BYTES + sizeBytes
  } finally {
    file.close()
  }
}

/**
 * Null if the file is missing, damaged or of another offset. It stays open while `reader` runs, so
 * it may be removed meanwhile. Rejects with DiskError, and with the errors of `reader`.
 *
 * @param isUnreadableDamaged an I/O error counts as damage too
 */
export async function readSnapshotFile<T>(
  disk: Disk,
  path: string,
  offset: number,
  reader: SnapshotReader<T>,
  { isUnreadableDamaged = false } = {},
): Promise<ReadSnapshot<T> | null> {
  let file: DiskFile | undefined
  try {
    const opened = (file = disk.open(path, 'read'))
    const header = Buffer.alloc(SNAPSHOT_HEADER_BYTES)
    await file.readAsync(header, 0)
    const stored = parseHeader(header, offset, file.size())
    if (stored === null) return null
    const read = () => chunksOf(opened, SNAPSHOT_HEADER_BYTES, stored.sizeBytes)
    return await readIfWhole(stored, read, reader, crc32c(header, OFFSET_POSITION))
  } catch (error) {
    const code = error instanceof DiskError ? error.code : null
    if (code === 'NOT_FOUND' || (code === 'IO' && isUnreadableDamaged)) return null
    throw error
  } finally {
    file?.close()
  }
}

/**
 * The bytes of a snapshot's file, of which the first chunk is the header. Returns whether they were
 * whole. Throws DiskError.
 */
export async function* snapshotFileChunks(
  file: DiskFile,
  offset: number,
): AsyncGenerator<Buffer, boolean> {
  const header = Buffer.alloc(SNAPSHOT_HEADER_BYTES)
  yield header.subarray(0, await file.readAsync(header, 0))
  const stored = parseHeader(header, offset, file.size())
  if (stored === null) return false
  let crc = crc32c(header, OFFSET_POSITION)
  for await (const chunk of chunksOf(file, SNAPSHOT_HEADER_BYTES, stored.sizeBytes)) {
    crc = crc32c(chunk, 0, chunk.length, crc)
    yield chunk
  }
  return crc === stored.crc32c
}

/** The whole file of a small snapshot. */
export function encodeSnapshot({ offset, data }: StateAt): Buffer {
  return Buffer.concat([headerOf(offset, data.length, crc32c(data)), data])
}

/** Returns null if the bytes are incomplete, corrupt or belong to another offset. */
export function decodeSnapshot(bytes: Buffer, offset: number): StateAt | null {
  const stored = parseHeader(bytes, offset, bytes.length)
  if (stored === null || stored.crc32c !== crc32c(bytes, OFFSET_POSITION)) return null
  return { offset, data: bytes.subarray(SNAPSHOT_HEADER_BYTES) }
}

/** Reads each chunk while the caller works on the one before. */
async function* chunksOf(file: DiskFile, start: number, sizeBytes: number): AsyncGenerator<Buffer> {
  const readAt = async (at: number): Promise<Buffer> => {
    const chunk = Buffer.allocUnsafe(Math.min(SNAPSHOT_CHUNK_BYTES, sizeBytes - at))
    return chunk.subarray(0, await file.readAsync(chunk, start + at))
  }
  let ahead: Promise<Buffer> | undefined
  for (let at = 0; at < sizeBytes;) {
    const chunk = await (ahead ?? readAt(at))
    at += SNAPSHOT_CHUNK_BYTES
    ahead = at < sizeBytes ? readAt(at) : undefined
    // The caller may stop before it asks for that chunk.
    ahead?.catch(() => {})
    yield chunk
  }
}

function headerOf(offset: number, sizeBytes: number, dataCrc: number): Buffer {
  const header = Buffer.alloc(SNAPSHOT_HEADER_BYTES)
  MAGIC.copy(header)
  writeInt64(header, offset, OFFSET_POSITION)
  writeInt64(header, sizeBytes, SIZE_POSITION)
  const crc = joinCrc32c(crc32c(header, OFFSET_POSITION), dataCrc, sizeBytes)
  header.writeUInt32BE(crc, CRC_POSITION)
  return header
}

/** Null if it does not fit this offset and a file of this size. */
function parseHeader(header: Buffer, offset: number, fileBytes: number) {
  const sizeBytes = fileBytes - SNAPSHOT_HEADER_BYTES
  const fits =
    sizeBytes >= 0 &&
    header.subarray(0, CRC_POSITION).equals(MAGIC) &&
    readInt64(header, OFFSET_POSITION) === offset &&
    readInt64(header, SIZE_POSITION) === sizeBytes
  return fits ? { offset, sizeBytes, crc32c: header.readUInt32BE(CRC_POSITION) } : null
}

function checkSize(sizeBytes: number): void {
  if (sizeBytes <= DATA_BYTES_MAX) return
  const message = `Cannot save a snapshot of ${sizeBytes} bytes: the limit is ${DATA_BYTES_MAX}, because a larger one could not be loaded`
  throw new LogError('TOO_LARGE', message)
}
