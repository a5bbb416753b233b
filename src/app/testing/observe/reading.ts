/** Reads partitions without a group. */
import type { TopicPartition } from '#foundation/base'
import { partitionName, present } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import { checkError } from '#client'
import type { ClusterClient, ConsumedRecord } from '#client'
import { batchesOf, fetchOnce } from '#client/consumer'
import { listStartAndEndOffsets } from '#client/offsets'
import type { Isolation, LogEnds } from '#client/offsets'
import { check, integer } from '../arguments.ts'

/** A range of offsets, and the broker that has them. */
export interface Range extends TopicPartition, LogEnds {
  readonly leaderId: number
  readonly isolation: Isolation
}

/** What a consumer can read of each partition, or of `only` one. Null if there is no such topic. */
export async function readableRanges(
  client: ClusterClient,
  topic: string,
  isolation: Isolation,
  only?: number,
): Promise<Range[] | null> {
  const [found] = (await client.metadata([topic])).topics
  if (found === undefined || found.errorCode === errorCodes.UNKNOWN_TOPIC_OR_PARTITION) return null
  checkError(found.errorCode, `read topic '${topic}'`)
  check(`the partition of topic '${topic}'`, only ?? 0, integer(0, found.partitions.length - 1))
  const partitions = found.partitions
    .map(({ partitionIndex, leaderId }) => ({ topic, partition: partitionIndex, leaderId }))
    .filter(({ partition }) => only === undefined || partition === only)
    .sort((a, b) => a.partition - b.partition)
  const offline = partitions.find(({ leaderId }) => leaderId < 0)
  if (offline) checkError(errorCodes.LEADER_NOT_AVAILABLE, `read ${partitionName(offline)}`)
  const ends = await listStartAndEndOffsets(client, partitions, isolation)
  return partitions.map((partition) => ({
    ...partition,
    ...present(ends.get(partitionName(partition)), 'every partition has ends'),
    isolation,
  }))
}

/** Stops early when it has at least `enough` records. */
export async function readRange(
  client: ClusterClient,
  range: Range,
  enough = Infinity,
): Promise<ConsumedRecord[]> {
  const { end, leaderId, isolation } = range
  const action = `read ${partitionName(range)}`
  const records: ConsumedRecord[] = []
  let position = range.start
  while (position < end && records.length < enough) {
    const before = position
    const answer = await fetchOnce(await client.node(leaderId), [{ ...range, position }], isolation)
    checkError(answer.errorCode, action)
    for (const fetched of answer.partitions) {
      if (fetched.errorCode !== errorCodes.OFFSET_OUT_OF_RANGE)
        checkError(fetched.errorCode, action)
      for (const batch of batchesOf(fetched, position, leaderId)) {
        for (const record of batch.records) if (record.offset < end) records.push(record)
        position = batch.offsetEnd
        if (records.length >= enough) break
      }
    }
    // Retention or a truncation has changed the range. This error makes the wait start again.
    if (position === before) checkError(errorCodes.OFFSET_NOT_AVAILABLE, action)
  }
  return records
}
