/** Decodes the records of the coordinators' internal topics, for which the page has no schemas. */
import { COORDINATOR_TOPICS } from '#kafka/metadata'
import type { Chunk, ChunkRecord } from './chunk.ts'

/** The chunk of another topic is returned as it is. */
export async function decodeInternal(topic: string, chunk: Chunk): Promise<Chunk> {
  if (!COORDINATOR_TOPICS.includes(topic)) return chunk
  const decode = (await import('#client/decoding/internal')).internalDecoder(topic)
  const withMeaning = (record: ChunkRecord): ChunkRecord => {
    try {
      return { ...record, decoded: decode?.(record) ?? undefined }
    } catch (error) {
      // A damaged record is shown as hex.
      if (error instanceof RangeError || (error as Error).name === 'WireError') return record
      throw error
    }
  }
  return { ...chunk, records: chunk.records.map(withMeaning) }
}
