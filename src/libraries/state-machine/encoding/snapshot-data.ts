/**
 * A snapshot's bytes as a series of chunks, so that neither log needs them in one Buffer. Both logs
 * store a snapshot from a {@link SnapshotData}, and pass a stored snapshot's chunks to a
 * {@link SnapshotReader}.
 */
import { crc32c, inChunksOf } from '#foundation/base'

/** Its checksum, or a copy of it, takes less than a millisecond. */
export const SNAPSHOT_CHUNK_BYTES = 1024 * 1024
/** For a reader that keeps what it reads, and so gains nothing from small requests. */
export const LARGE_READ_BYTES = 8 * SNAPSHOT_CHUNK_BYTES
const HEADER_BYTES_MAX = 4 * 1024 * 1024

export interface SnapshotData {
  /** Only an estimate if the bytes are encoded as they are read. */
  readonly sizeBytes: number
  /**
   * Each call gives all bytes from the start. Nobody may change a chunk.
   *
   * @param readBytes how much to fetch from a cluster at once
   */
  chunks(readBytes?: number): AsyncIterable<Buffer>
}

/** Its checksum is compared after its last chunk. So a reader may get garbage before that. */
export interface StoredSnapshot extends SnapshotData {
  readonly offset: number
}

/** It must pass on whatever the chunks throw. If it does not read them all, they are read for it. */
export type SnapshotReader<T> = (snapshot: StoredSnapshot) => Promise<T>

/** A whole snapshot, and what a {@link SnapshotReader} has made of it. */
export interface ReadSnapshot<T> {
  readonly offset: number
  readonly data: T
}

/** Ends a reader. Only {@link readIfWhole} catches it. */
class Damage extends Error {}

/**
 * Null if the chunks do not have the stored size and checksum.
 *
 * @param read gives the stored chunks, and may end early at one that cannot be read
 * @param crcBefore that of the bytes before the chunks, if the stored checksum covers any
 */
export async function readIfWhole<T>(
  stored: { readonly offset: number; readonly sizeBytes: number; readonly crc32c: number },
  read: SnapshotData['chunks'],
  reader: SnapshotReader<T>,
  crcBefore = 0,
): Promise<ReadSnapshot<T> | null> {
  const { offset } = stored
  let damage: Damage | undefined
  let isChecked = false
  async function* chunks(readBytes?: number): AsyncGenerator<Buffer, void> {
    let [sizeBytes, crc] = [0, crcBefore]
    for await (const chunk of read(readBytes)) {
      if ((sizeBytes += chunk.length) > stored.sizeBytes) break
      crc = crc32c(chunk, 0, chunk.length, crc)
      yield chunk
    }
    isChecked = sizeBytes === stored.sizeBytes && crc === stored.crc32c
    if (!isChecked) throw (damage ??= new Damage(`The snapshot at offset ${offset} is damaged`))
  }
  try {
    const snapshot = { offset, sizeBytes: stored.sizeBytes, chunks }
    const data = await reader(snapshot)
    if (!isChecked) await keepNothing(snapshot)
    return { offset, data }
  } catch (error) {
    // A reader that reads two snapshots may throw the damage of the other.
    if (damage !== undefined && error === damage) return null
    throw error
  }
}

export async function keepNothing(snapshot: SnapshotData): Promise<null> {
  const chunks = snapshot.chunks()[Symbol.asyncIterator]()
  while ((await chunks.next()).done !== true);
  return null
}

/** Needs the exact size, which a stored snapshot and one of {@link dataOf} have. */
export async function keepAll(snapshot: SnapshotData): Promise<Buffer> {
  const data = Buffer.allocUnsafe(snapshot.sizeBytes)
  let position = 0
  for await (const chunk of snapshot.chunks(LARGE_READ_BYTES))
    position += chunk.copy(data, position)
  return data
}

/** Keeps at least the bytes up to the first line break, where the header ends if there is one. */
export async function keepHeader(snapshot: SnapshotData): Promise<Buffer> {
  const kept: Buffer[] = []
  let roomBytes = HEADER_BYTES_MAX
  for await (const chunk of snapshot.chunks()) {
    if (roomBytes <= 0) continue
    kept.push(chunk)
    roomBytes = chunk.includes('\n') ? 0 : roomBytes - chunk.length
  }
  return Buffer.concat(kept)
}

/** It does not copy the bytes. */
export function dataOf(bytes: Uint8Array): SnapshotData {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
  return {
    sizeBytes: buffer.length,
    async *chunks() {
      for (let at = 0; at < buffer.length; at += SNAPSHOT_CHUNK_BYTES)
        yield buffer.subarray(at, at + SNAPSHOT_CHUNK_BYTES)
    },
  }
}

export async function haveSameBytes(a: SnapshotData, b: SnapshotData): Promise<boolean> {
  const others = inChunksOf(SNAPSHOT_CHUNK_BYTES, b.chunks())
  try {
    for await (const chunk of inChunksOf(SNAPSHOT_CHUNK_BYTES, a.chunks())) {
      const other = await others.next()
      if (other.done === true || !chunk.equals(other.value)) return false
    }
    return (await others.next()).done === true
  } finally {
    await others.return()
  }
}
