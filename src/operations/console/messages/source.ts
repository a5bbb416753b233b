/**
 * Fetches records from the leaders as a consumer without a group does, at a limited rate so as not
 * to overload the leaders.
 */
import { partitionName } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import { wholeBatches } from '#kafka/records'
import { checkError, findLeaders, KafkaError } from '#client'
import { fetchOnce } from '#client/consumer'
import type { FetchedPartition } from '#client/consumer'
import { listOffsets, START } from '#client/offsets'
import type { Isolation } from '#client/offsets'
import type { Range } from '../contract/index.ts'
import { BadRequest } from '../core/endpoint.ts'
import type { Context } from '../core/endpoint.ts'
import { readChunk } from './chunk.ts'
import type { Chunk } from './chunk.ts'
import { decodeInternal } from './internal.ts'
import type { ScanSource } from './scan.ts'

/** A call answers after about this time, so that the page can show progress. */
const CALL_MS = 1_000
/** A fetch cannot name an end, so a narrow range asks for few bytes. */
const FETCH_BYTES = { min: 256 * 1024, perOffset: 256, max: 4 * 1024 * 1024 }
/** 20 MB/s. A faster search of old records would push new ones out of the page cache. */
const BYTES_PER_MS = 20_000
/** The broker delays each try by up to a second. */
const THROTTLED_TRIES_MAX = 20

/** Serves one call of the page. */
export async function openSource(
  { client, signal }: Context,
  topic: string,
): Promise<ScanSource & { leaderOf(partition: number): number }> {
  const leaders = await findLeaders(client, [topic])
  const endMs = client.nowMs() + CALL_MS
  let nextFetchMs = 0
  const read = async ({ partition, from, to }: Range): Promise<Chunk> => {
    if (nextFetchMs > client.nowMs()) await client.sleep(nextFetchMs - client.nowMs())
    signal.throwIfAborted()
    const place = { topic, partition, position: from }
    const name = partitionName(place)
    const action = `read ${name} at offset ${from}`
    const leader = leaders.get(name)
    if (leader === undefined) throw new BadRequest(`Cannot ${action}: there is no such partition`)
    if (leader < 0) checkError(errorCodes.LEADER_NOT_AVAILABLE, action)
    nextFetchMs = client.nowMs()
    const bytesMax = Math.min(
      FETCH_BYTES.min + (to - from) * FETCH_BYTES.perOffset,
      FETCH_BYTES.max,
    )
    const fetch = async (isolation: Isolation): Promise<FetchedPartition> => {
      const node = await client.node(leader)
      let answer = await fetchOnce(node, [place], isolation, bytesMax)
      for (let tries = 1; answer.isThrottled; tries++) {
        if (tries === THROTTLED_TRIES_MAX)
          throw new BadRequest(`Cannot ${action}: the consumer_byte_rate quota is used up`)
        answer = await fetchOnce(node, [place], isolation, bytesMax)
      }
      const [fetched] = answer.partitions
      if (fetched === undefined) throw new KafkaError(answer.errorCode || -1, action)
      checkError(fetched.errorCode, action)
      nextFetchMs += bytesBefore(to, fetched) / BYTES_PER_MS
      return fetched
    }
    const chunk = await readChunk(fetch, { partition, from, to }).catch(async (error: unknown) => {
      if (!(error instanceof KafkaError && error.code === 'OFFSET_OUT_OF_RANGE')) throw error
      // Retention may have deleted the beginning of the range.
      const start = (await listOffsets(client, [place], START)).get(name) ?? 0
      if (start <= from) throw error
      return { records: [], next: Math.min(start, to) }
    })
    if (chunk.next <= from) throw new BadRequest(`Cannot ${action}: it is not committed yet`)
    return decodeInternal(topic, chunk)
  }
  return {
    read,
    isOver: () => client.nowMs() > endMs,
    leaderOf: (partition) => leaders.get(partitionName(topic, partition)) ?? -1,
  }
}

/** What a fetch brings beyond its range does not count: the fetch before or after it reads that too. */
function bytesBefore(offset: number, { records }: FetchedPartition): number {
  if (records === null) return 0
  for (const header of wholeBatches(records))
    if (header.baseOffset >= offset) return header.position
  return records.length
}
