/**
 * Warns of head-of-line blocking by one long job. Apache Kafka delivers only records within
 * `share.partition.max.record.locks` offsets of a partition's oldest unacknowledged record.
 */
import { partitionName } from '#foundation/base'
import { describeConfigsAt } from '#client/admin'
import { listStartAndEndOffsets } from '#client/offsets'
import { QueueError } from '../errors.ts'
import type { DeliveredJob } from './finished-jobs.ts'
import type { WorkerContext } from './loop-backoff.ts'

const RECORD_LOCKS_MAX_KEY = 'share.partition.max.record.locks'

/**
 * Call it when a fetch returns nothing while a long job runs. Resolves with true if that job blocks
 * later jobs, which it reports as a HELD_UP error. Throws the client's errors.
 */
export async function reportHeadOfLineBlocking(
  { store: { client, layout }, report }: WorkerContext,
  { job, delivery: { partition, record } }: DeliveredJob,
): Promise<boolean> {
  const { end = 0 } =
    (await listStartAndEndOffsets(client, [partition])).get(partitionName(partition)) ?? {}
  // The queue's name is also the id of its share group.
  const settings = await describeConfigsAt(await client.any(), { kind: 'group', name: layout.name })
  const recordLocksMax = Number(
    settings.find(({ name }) => name === RECORD_LOCKS_MAX_KEY)?.value ?? Infinity,
  )
  if (end <= record.offset + recordLocksMax) return false
  const message = `Job ${job.id} of queue '${layout.name}' blocks later jobs while it runs: the broker delivers only ${recordLocksMax} records from the oldest unfinished one (${RECORD_LOCKS_MAX_KEY}). Give long jobs a queue of their own, or a shorter timeoutMs`
  report(new QueueError('HELD_UP', message, { jobId: job.id }))
  return true
}
