/** Reads back a segment that was never flushed. */
import type { DiskFile } from '../../io/index.ts'
import { readBatchHeader, verifyBatch } from '../../records/index.ts'

const CHUNK_BYTES = 4 * 1024 * 1024

/** The file's batches, many at a time, up to the first that is cut short or fails its checksum. */
export async function* soundBatches(file: DiskFile): AsyncGenerator<Buffer> {
  const fileBytes = file.size()
  let position = 0
  let wantedBytes = CHUNK_BYTES
  while (position < fileBytes) {
    const buffer = Buffer.allocUnsafe(Math.min(wantedBytes, fileBytes - position))
    const chunk = buffer.subarray(0, await file.readLater(buffer, position))
    let soundBytes = 0
    let problem
    while ((problem = verifyBatch(chunk, soundBytes, chunk.length)) === null) {
      soundBytes += readBatchHeader(chunk, soundBytes).sizeBytes
    }
    if (soundBytes > 0) yield chunk.subarray(0, soundBytes)
    if (problem.kind !== 'partial' || chunk.length < wantedBytes) return
    position += soundBytes
    // One batch may be larger than a chunk.
    if (soundBytes === 0) wantedBytes *= 2
  }
}
