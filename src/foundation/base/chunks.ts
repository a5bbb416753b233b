/** Yields the same bytes in chunks of exactly this size. Only the last chunk may be shorter. */
export async function* inChunksOf(
  chunkBytes: number,
  chunks: AsyncIterable<Buffer>,
): AsyncGenerator<Buffer, void> {
  let parts: Buffer[] = []
  let roomBytes = chunkBytes
  for await (let chunk of chunks) {
    while (chunk.length >= roomBytes) {
      const last = chunk.subarray(0, roomBytes)
      yield parts.length === 0 ? last : Buffer.concat([...parts, last])
      chunk = chunk.subarray(roomBytes)
      parts = []
      roomBytes = chunkBytes
    }
    if (chunk.length > 0) parts.push(chunk)
    roomBytes -= chunk.length
  }
  if (parts.length > 0) yield Buffer.concat(parts)
}
