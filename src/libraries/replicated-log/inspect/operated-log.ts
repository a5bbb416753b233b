/** Lets an operator trim a replicated log, or remove a reader, without its program. */
import { LogError } from '#storage/log'
import { nullOnError } from '#client'
import type { ClusterClient } from '#client'
import { describeTopicConfigs, ownerOfTopic, topicSizes } from '#client/admin'
import type { Cut } from '#client/admin'
import { keepNothing } from '#libraries/state-machine'
import { planLogTrim } from '#libraries/state-machine/description'
import type { OperatedLog, TrimPlan } from '#libraries/state-machine/description'
import { hasCode } from '../errors.ts'
import type { Partition } from '../partition/partition.ts'
import { describeState } from '../storage/header.ts'
import { inspectLog } from './inspected-log.ts'

/** A full node takes a moment to accept writes again. */
const RETRY_MS = 30_000
const DEFAULT_SEGMENT_BYTES = 64 * 1024 * 1024

/**
 * Rejects with LogError, and with the errors of `work`.
 *
 * @param work also gets the log's offset of the topic's offset 0
 */
export async function operateLog<T>(
  client: ClusterClient,
  name: string,
  work: (log: OperatedLog, base: number) => Promise<T>,
): Promise<T> {
  const [outcome] = await inspectLog(
    client,
    name,
    ({ summary, move, records, retention, snapshots }) => {
      if (move !== null && move.state !== 'here')
        throw new LogError(
          'UNSUITABLE',
          `Cannot change the log '${name}': ${describeState(name, move)}`,
        )
      const log: OperatedLog = {
        ...summary,
        wholeSnapshot: (which) =>
          (which === 'older' ? snapshots.older() : snapshots.load(keepNothing)).then(
            (snapshot) => snapshot?.offset ?? null,
            (error: unknown) => (hasCode(error, 'CORRUPT') ? null : Promise.reject(error)),
          ),
        snapshotOffsets: () => snapshots.offsets(),
        freedBytes: (offset) => estimateFreed(records, offset),
        trim: (offset) => records.trim(offset),
        removeReader: (reader) => retention.remove(reader),
      }
      // Otherwise `inspectLog` would turn the caller's own errors into LogErrors.
      return Promise.allSettled([work(log, records.base)])
    },
    RETRY_MS,
  )
  if (outcome.status === 'rejected') throw outcome.reason
  return outcome.value
}

/**
 * What these cuts do to the log whose records are in this topic. It writes nothing. Null for any
 * other topic. Rejects with the client's errors.
 */
export async function planTopicTrim(
  client: ClusterClient,
  topic: string,
  cuts: ReadonlyArray<Pick<Cut, 'partition' | 'newStart'>>,
): Promise<{ plan: TrimPlan | null; refusal: string | null } | null> {
  const role = (await ownerOfTopic(client, topic))?.topics.find((it) => it.topic === topic)?.role
  if (role !== 'records' && role !== 'state') return null
  // A log uses only its first partition.
  const offset = Math.max(0, ...cuts.filter((it) => it.partition === 0).map((it) => it.newStart))
  try {
    const plan = await operateLog(client, topic, (log, base) => planLogTrim(log, base + offset))
    return { plan, refusal: plan.refusal }
  } catch (error) {
    if (!(error instanceof LogError)) throw error
    return { plan: null, refusal: `its snapshots were not checked. ${error.message}` }
  }
}

/** Brokers do not tell where segments end, so this assumes records of one size, and full segments. */
async function estimateFreed(records: Partition, offset: number): Promise<number | null> {
  const { client, topic, start, end } = records
  if (offset <= start) return 0
  const sizes = await topicSizes(client, [topic.metadata], () => {})
  const sizeBytes = sizes.get(topic.name)?.partitionBytes?.[0]
  if (sizeBytes === undefined) return null
  const configs = await nullOnError(describeTopicConfigs(client, [topic.name], null), () => {})
  const setting = configs?.get(topic.name)?.find(({ name }) => name === 'segment.bytes')
  const segmentBytes = Number(setting?.value ?? DEFAULT_SEGMENT_BYTES)
  const deletedBytes = (sizeBytes * (offset - start)) / (end - start)
  return Math.floor(deletedBytes / segmentBytes) * segmentBytes
}
