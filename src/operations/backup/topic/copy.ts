/**
 * Copies archived batches into the partitions of a topic that is being restored. Each pass asks the
 * leaders where their logs end, and sends the remaining batches. After any failure a new pass
 * begins, so a retry is the same as running the command again.
 */
import { present } from '#foundation/base'
import type { Transaction } from '#kafka/coordinator-records/transactions'
import { RESTORE_KEY } from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import { offsetEndOf, wholeBatches } from '#kafka/records'
import { inStoredOrder } from '#storage/archive'
import type { ArchiveReader, Salvage } from '#storage/archive'
import { KafkaError } from '#client'
import type { ClusterClient } from '#client'
import { describeTopics } from '#client/admin'
import type { TopicState } from '#client/admin'
import { TopicRestoreError } from './error.ts'
import type { PartitionPlan, TopicPlan } from './plan.ts'
import { withRestoreRetries } from './retries.ts'
import { REQUEST_BYTES, StepPipe } from './step-pipe.ts'

const NO_BATCHES = Buffer.alloc(0)

export interface CopyJob {
  readonly plan: TopicPlan
  readonly salvage: Salvage
  /** The topic that is filled. */
  readonly name: string
  readonly topicId: string
  readonly committing: readonly Transaction[]
  readonly onProgress: (doneBytes: number, totalBytes: number) => void
}

/** A partition during one pass. */
interface Cursor extends PartitionPlan {
  readonly index: number
  /** Where the log ends once the steps so far are appended. */
  sentEnd: number
}

/** Resolves with the number of markers that had to be added, when all is committed. */
export function copyTopic(
  client: ClusterClient,
  reader: ArchiveReader,
  job: CopyJob,
): Promise<number> {
  let doneBytesMax = 0
  return withRestoreRetries(client, async (onProgress) => {
    const pipe = new StepPipe(client, await currentState(client, job))
    try {
      const cursors = await findEnds(pipe, job.plan)
      await sendBatches(pipe, reader, job, cursors, (doneBytes) => {
        if (doneBytes > doneBytesMax) onProgress()
        doneBytesMax = Math.max(doneBytesMax, doneBytes)
        job.onProgress(doneBytes, job.plan.sizeBytes)
      })
      return await sendEndings(pipe, job, cursors)
    } catch (error) {
      const isUnmarked =
        error instanceof KafkaError && error.errorCode === errorCodes.POLICY_VIOLATION
      if (!isUnmarked) throw error
      const why = `another restore has finished '${job.name}' meanwhile, or somebody has removed its setting ${RESTORE_KEY}`
      throw new TopicRestoreError('OTHER_RESTORE', job.plan.mark.topic, why)
    } finally {
      await pipe.settled()
    }
  })
}

async function currentState(client: ClusterClient, job: CopyJob): Promise<TopicState> {
  // A broker may have a new address.
  await client.metadata([])
  const [topic] = await describeTopics(client, [job.name])
  if (topic?.topicId === job.topicId) return topic
  const why = 'Another topic has its name now.'
  throw new KafkaError(errorCodes.UNKNOWN_TOPIC_ID, `go on restoring topic '${job.name}'`, why)
}

async function findEnds(pipe: StepPipe, { partitions }: TopicPlan): Promise<Cursor[]> {
  const cursors = partitions.map((partition, index) => ({ ...partition, index, sentEnd: 0 }))
  for (const cursor of cursors) {
    const step = { after: 0, ending: null, batches: NO_BATCHES }
    await pipe.add(cursor.index, step, (end) => (cursor.sentEnd = end))
  }
  await pipe.drain()
  return cursors
}

async function sendBatches(
  pipe: StepPipe,
  reader: ArchiveReader,
  { plan: { point, sizeBytes }, salvage }: CopyJob,
  cursors: readonly Cursor[],
  onDone: (doneBytes: number) => void,
): Promise<void> {
  const byLog = new Map(cursors.map((cursor) => [cursor.log, cursor]))
  const cursorOf = (log: string): Cursor => present(byLog.get(log), 'Only these logs are read')
  const missing = inStoredOrder(point, byLog.keys()).filter(
    ({ log, offsetEnd }) => offsetEnd > cursorOf(log).sentEnd || salvage.hasHoleIn(log),
  )
  let doneBytes = missing.reduce((rest, extent) => rest - extent.sizeBytes, sizeBytes)
  onDone(doneBytes)
  for await (const { block, bytes, offsetEnd: lastEnd } of salvage.read(reader, missing)) {
    const cursor = cursorOf(block.log)
    if (lastEnd <= cursor.sentEnd) onDone((doneBytes += block.sizeBytes))
    for (const { batches, offsetEnd } of piecesOf(bytes, cursor.sentEnd)) {
      await pipe.add(cursor.index, { after: cursor.sentEnd, ending: null, batches }, () => {
        if (offsetEnd === lastEnd) onDone((doneBytes += block.sizeBytes))
      })
      cursor.sentEnd = offsetEnd
    }
  }
}

/** Cuts the batches that end above `offset` into pieces that fit a request. */
function* piecesOf(
  bytes: Buffer,
  offset: number,
): Generator<{ batches: Buffer; offsetEnd: number }> {
  let from = 0
  for (const header of wholeBatches(bytes)) {
    const to = header.position + header.sizeBytes
    const offsetEnd = offsetEndOf(header)
    if (offsetEnd > offset) {
      if (to - from < REQUEST_BYTES && to < bytes.length) continue
      yield { batches: bytes.subarray(from, to), offsetEnd }
    }
    from = to
  }
}

async function sendEndings(
  pipe: StepPipe,
  { plan: { point, mark }, committing }: CopyJob,
  cursors: readonly Cursor[],
): Promise<number> {
  let markerCount = 0
  for (const { index, start, end, extents } of cursors) {
    const here = committing.filter(({ partitions }) =>
      partitions.some(({ topic, partition }) => topic === mark.topic && partition === index),
    )
    const ending = {
      start,
      end,
      committing: here.map(({ producerId }) => producerId),
      timestampMs: Math.floor(point.timeMs),
      // A consumer that has read beyond the point then learns exactly where the old records end.
      leaderEpoch: mark.leaderEpoch - 1,
    }
    const step = { after: extents.at(-1)?.offsetEnd ?? 0, ending, batches: NO_BATCHES }
    await pipe.add(index, step, (logEnd) => (markerCount += logEnd - end))
  }
  await pipe.drain()
  return markerCount
}
