/** The three kinds of client that overload a cluster, each with its prepared requests. */
import { ApiVersionsRequest, encodeRequest, MetadataRequest } from '#kafka/protocol'
import { FETCH_BYTES, fetchErrorCode, makeBatch, produceFrame, Sequential } from './frames.ts'
import type { Habit } from './honest-client.ts'
import { produceErrorCode } from './loads.ts'

export type Kind = 'producers' | 'consumers' | 'new connections'

const batchOf = (batchBytes: number) => makeBatch({ name: '', recordBytes: 1024, batchBytes })

/** What each partition of the consumers' topic must hold: this batch, so many times. */
export const STOCK = { ...batchOf(64 * 1024), batchCount: 256 }

/** The default of librdkafka's `batch.size`. */
const PRODUCER_BATCH_BYTES = 1_000_000
/** The default of Java's `max.in.flight.requests.per.connection`. */
const PRODUCER_IN_FLIGHT = 5

/** Prepares the requests for one partition. The result makes the habit of one more client of it. */
export function habitsOf(kind: Kind, topic: string, partition: number): () => Habit {
  const greetings = greetingsFor(topic)
  if (kind === 'consumers') return () => consumer(greetings, topic, partition)
  const isShortLived = kind === 'new connections'
  const { batch } = batchOf(isShortLived ? 1 : PRODUCER_BATCH_BYTES)
  const frame = produceFrame(topic, partition, batch)
  const workOfRequest = isShortLived ? 1 : batch.length / 1e6
  return () => ({
    greetings,
    inFlightMax: isShortLived ? 1 : PRODUCER_IN_FLIGHT,
    isShortLived,
    workOfRequest,
    next: () => frame,
    errorCodeOf: produceErrorCode,
    take: () => workOfRequest,
  })
}

function consumer(greetings: readonly Buffer[], topic: string, partition: number): Habit {
  const { batch, recordCount, batchCount } = STOCK
  const logEnd = batchCount * recordCount
  const reader = new Sequential({ topic, partition, batch, recordCount, logEnd })
  return {
    greetings,
    inFlightMax: 1,
    isShortLived: false,
    workOfRequest: FETCH_BYTES / 1e6,
    next: () => reader.next(),
    errorCodeOf: (sample) => fetchErrorCode(sample, topic),
    take(sample, sizeBytes) {
      // A node that is short of memory may answer without records.
      const batches = Math.floor(sizeBytes / batch.length)
      if (batches > 0) reader.check(sample, sizeBytes)
      return (batches * batch.length) / 1e6
    },
  }
}

function greetingsFor(topic: string): Buffer[] {
  const header = { correlationId: 0, clientId: 'bench' }
  const software = { clientSoftwareName: 'bench', clientSoftwareVersion: '1' }
  const asked = { topics: [{ name: topic }], allowAutoTopicCreation: false }
  return [
    encodeRequest(ApiVersionsRequest, 3, header, software),
    encodeRequest(MetadataRequest, 9, header, asked),
  ].map((parts) => Buffer.concat(parts))
}
