/** Reads everything that the node holds and compares it with the shadow. */
import type { Message } from '#kafka/codec'
import {
  errorCodes,
  FetchRequest,
  FetchResponse,
  ListOffsetsRequest,
  ListOffsetsResponse,
  OffsetFetchRequest,
  OffsetFetchResponse,
} from '#kafka/protocol'
import type { SimClient } from '../client.ts'
import { ONLY_NODE } from '../operation.ts'
import { Violation } from '../violation.ts'
import { fetchedOf, fetchOf, readFetched } from './fetching.ts'
import type { Target } from './incarnation.ts'
import { checkExcuse, COORDINATOR_CODES, UNKNOWN_TOPIC_CODES } from './operation.ts'
import { fetchedOffset, offsetFetchOf } from './operations/fetch-offset.ts'
import { resolveTopic } from './operations/resolve-topic.ts'
import type { Scan, ScannedBatch } from './partition-shadow.ts'
import type { Shadow } from './shadow.ts'

const EARLIEST = -2
const SCAN_BYTES = 1_000_000
/** How often to wait for the high watermark or the coordinator. */
const TRIES = 20

/** Why a partition cannot be read: its topic was deleted, or the node returned another error. */
type Absence = 'gone' | 'refused'

function absenceOf(errorCode: number): Absence {
  return UNKNOWN_TOPIC_CODES.has(errorCode) ? 'gone' : 'refused'
}

/** Resolves with false if it could not read everything. Throws Violation. */
export async function readBack(
  client: SimClient,
  shadow: Shadow,
  hasJustStarted: boolean,
): Promise<boolean> {
  if (!(await resolveTopics(client, shadow))) return false
  for (const topic of shadow.incarnations()) {
    for (const [index, partition] of topic.partitions.entries()) {
      const target = { topic, partition, index }
      let scan = await scanPartition(client, shadow, target)
      // After an unclean stop the high watermark waits for a flush.
      for (let tries = 0; tries < TRIES && isShort(scan, target); tries++) {
        await client.sleep(50)
        scan = await scanPartition(client, shadow, target)
      }
      if (scan === null) return false
      // The shadow must learn what a power cut has lost before clients write again. A full disk can
      // prevent the scan.
      if (scan === 'refused' && partition.mayHaveLostTail) return false
      if (typeof scan !== 'string') partition.check(scan)
      if (!(await checkOffsets(client, shadow, target, hasJustStarted))) return false
    }
  }
  return true
}

/** Compares what groups committed for the partition. */
async function checkOffsets(
  client: SimClient,
  shadow: Shadow,
  target: Target,
  hasJustStarted: boolean,
): Promise<boolean> {
  if (!shadow.hasCoordinator || target.topic.mayBeGone) return true
  for (const [group, offsets] of target.topic.committed) {
    const draft = offsetFetchOf(target, group)
    const found = await fetchCommitted(client, shadow, draft)
    if (found === null) return false
    offsets[target.index]?.seen(found, shadow.mayJumpClocks)
    offsets[target.index]?.settled(found, hasJustStarted)
  }
  return true
}

async function fetchCommitted(
  client: SimClient,
  shadow: Shadow,
  draft: ReturnType<typeof offsetFetchOf>,
): Promise<number | null> {
  for (let tries = 0; tries < TRIES; tries++) {
    const answer = await ask(client, OffsetFetchRequest, OffsetFetchResponse, draft)
    if (answer === null) return null
    const { errorCode, offset } = fetchedOffset(answer)
    if (errorCode === 0) return offset
    if (!COORDINATOR_CODES.has(errorCode)) {
      checkExcuse(shadow, null, 'OffsetFetch of a read-back', errorCode)
      return null
    }
    await client.sleep(100)
  }
  if (!shadow.mayFailStorage) throw new Violation('liveness', 'the group coordinator stays away')
  return null
}

function isShort(scan: Scan | Absence | null, { partition }: Target): boolean {
  return scan !== null && typeof scan !== 'string' && scan.highWatermark < partition.knownEnd
}

async function resolveTopics(client: SimClient, shadow: Shadow): Promise<boolean> {
  const prng = client.process.world.prng('survey')
  for (const topic of shadow.topics) if (topic.state === 'present') topic.state = 'unsure'
  for (let tries = 0; tries < 2 * shadow.topics.length; tries++) {
    const attempt = resolveTopic.prepare({ shadow, prng, client })
    if (attempt === null) return true
    await attempt()
  }
  return shadow.topics.every(({ state }) => state !== 'unsure')
}

async function scanPartition(
  client: SimClient,
  shadow: Shadow,
  target: Target,
): Promise<Scan | Absence | null> {
  const logStart = await earliest(client, shadow, target)
  if (typeof logStart !== 'number') return logStart
  const batches: ScannedBatch[] = []
  let waits = TRIES
  for (let offset = logStart; ;) {
    const draft = fetchOf(target, offset, SCAN_BYTES)
    const answer = await ask(client, FetchRequest, FetchResponse, draft)
    if (answer === null) return null
    const fetched = fetchedOf(answer)
    const errorCode = typeof fetched === 'number' ? fetched : fetched.errorCode
    // Retention has deleted the records since ListOffsets.
    if (errorCode === errorCodes.OFFSET_OUT_OF_RANGE && offset < target.partition.startMax)
      return scanPartition(client, shadow, target)
    if (typeof fetched === 'number' || errorCode !== 0) {
      checkExcuse(shadow, target.topic, 'Fetch of a read-back', errorCode)
      return absenceOf(errorCode)
    }
    const found = readFetched(target.partition.name, fetched.records)
    batches.push(...found)
    const end = found.at(-1)?.offsetEnd
    // If the high watermark rose during the fetch, fetch again.
    if (end === undefined && (fetched.highWatermark <= offset || waits === 0))
      return { logStart, highWatermark: fetched.highWatermark, batches }
    waits = end === undefined ? waits - 1 : TRIES
    offset = end ?? offset
  }
}

async function earliest(
  client: SimClient,
  shadow: Shadow,
  { topic, index }: Target,
): Promise<number | Absence | null> {
  const partitions = [{ partitionIndex: index, timestamp: EARLIEST }]
  const draft = { replicaId: -1, topics: [{ name: topic.name, partitions }] }
  const answer = await ask(client, ListOffsetsRequest, ListOffsetsResponse, draft)
  if (answer === null) return null
  const { errorCode = -1, offset = -1 } = answer.topics[0]?.partitions[0] ?? {}
  if (errorCode === 0) return offset
  checkExcuse(shadow, topic, 'ListOffsets of a read-back', errorCode)
  return absenceOf(errorCode)
}

async function ask<A, Q>(
  client: SimClient,
  request: Message<unknown, Q>,
  response: Message<A, unknown>,
  draft: Q,
): Promise<A | null> {
  for (let tries = 0; tries < 4; tries++) {
    const reply = await client.send(ONLY_NODE, request, response, draft)
    if (reply.kind === 'answer') return reply.answer
    await client.sleep(20)
  }
  return null
}
