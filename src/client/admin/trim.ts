/**
 * Deletes the oldest records of a topic with DeleteRecords. It first makes a plan, so that the user
 * can see which records would be deleted.
 */
import { partitionName } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import type { ClusterClient } from '../cluster-client.ts'
import { within } from '../offsets/offset-spec.ts'
import type { OffsetSpec } from '../offsets/offset-spec.ts'
import { listStartAndEndOffsets, partitionsOf, resolveOffsets } from '../offsets/resolve.ts'
import { describeTopicConfigs } from './configs.ts'
import { deleteRecords } from './partitions.ts'
import { isMissingPermission } from './permissions.ts'

/** The records from `start` to before `newStart` go. */
export interface Cut extends TopicPartition {
  readonly start: number
  /** The high watermark. */
  readonly end: number
  readonly newStart: number
}

/**
 * Changes nothing. A position outside of a log counts as its nearer end. Throws KafkaError,
 * ArgumentError.
 *
 * @param numbers null: all partitions
 */
export async function planTrim(
  client: ClusterClient,
  topic: string,
  numbers: readonly number[] | null,
  before: OffsetSpec,
  warn: (message: string) => void = () => {},
): Promise<Cut[]> {
  const partitions = await partitionsOf(client, [topic], numbers)
  const ends = await listStartAndEndOffsets(client, partitions)
  const counting = { isolation: 'read_committed', warn } as const
  const offsets = await resolveOffsets(client, partitions, before, ends, counting)
  return partitions.map((partition) => {
    const name = partitionName(partition)
    const { start, end } = ends.get(name) ?? { start: 0, end: 0 }
    const newStart = within(offsets.get(name) ?? start, { start, end })
    return { ...partition, start, end, newStart }
  })
}

/** Carries out a plan. Records that have come since stay. Returns each cut with its error code. */
export async function trim(
  client: ClusterClient,
  cuts: readonly Cut[],
): Promise<Array<Cut & { readonly errorCode: number }>> {
  const answers = await deleteRecords(client, cuts.filter(deletesRecords))
  const codes = new Map(answers.map((it) => [partitionName(it), it.errorCode]))
  return cuts.map((cut) => ({ ...cut, errorCode: codes.get(partitionName(cut)) ?? 0 }))
}

/** As {@link trim}, but changes nothing: the error codes are those that the leaders would answer. */
export async function previewTrim(
  client: ClusterClient,
  topic: string,
  cuts: readonly Cut[],
): Promise<Array<Cut & { readonly errorCode: number }>> {
  const errorCode = cuts.some(deletesRecords) ? await trimRefusal(client, topic) : 0
  return cuts.map((cut) => ({ ...cut, errorCode: deletesRecords(cut) ? errorCode : 0 }))
}

/** In the order of a leader's checks. A user who may not read the topic's settings misses the last. */
async function trimRefusal(client: ClusterClient, topic: string): Promise<number> {
  const [found] = (await client.metadata([topic], false, { withPermissions: true })).topics
  if (isMissingPermission('DELETE', found?.topicAuthorizedOperations ?? 0))
    return errorCodes.TOPIC_AUTHORIZATION_FAILED
  if (found?.isInternal === true) return errorCodes.INVALID_TOPIC_EXCEPTION
  const configs = await describeTopicConfigs(client, [topic], ['cleanup.policy'], () => {})
  const policy = configs.get(topic)?.[0]?.value ?? ''
  return whyNoTrim(policy) === null ? 0 : errorCodes.POLICY_VIOLATION
}

export function deletesRecords({ start, newStart }: Cut): boolean {
  return newStart > start
}

/** `up to 1,200 records in 3 partitions`. Markers and compaction leave offsets without a record. */
export function trimmedText(cuts: readonly Cut[]): string {
  const records = cuts.reduce((sum, { start, newStart }) => sum + newStart - start, 0)
  const partitions = cuts.filter(deletesRecords).length
  return `up to ${count(records, 'record')} in ${count(partitions, 'partition')}`
}

function count(value: number, noun: string): string {
  return `${value.toLocaleString('en-US')} ${noun}${value === 1 ? '' : 's'}`
}

const COMPACTED =
  'The topic is compacted, so it promises to keep the last record of every key. To remove one key, produce a tombstone for it. To delete old records all the same, set cleanup.policy=compact,delete first; then retention.ms and retention.bytes apply too'

/** Why a topic with this `cleanup.policy` cannot be trimmed; null if it can. */
export function whyNoTrim(cleanupPolicy: string): string | null {
  const policies = cleanupPolicy.split(',').map((it) => it.trim())
  return policies.includes('compact') && !policies.includes('delete') ? COMPACTED : null
}

/** DeleteRecords answers with bare codes. This explains those whose names do not; else null. */
export function explainTrimError(errorCode: number): string | null {
  switch (errorCode) {
    case errorCodes.POLICY_VIOLATION:
      return COMPACTED
    case errorCodes.INVALID_TOPIC_EXCEPTION:
      return "The topic is internal: the cluster's own state is in its records"
    case errorCodes.TOPIC_AUTHORIZATION_FAILED:
      return 'That needs the permission DELETE on the topic'
    case errorCodes.REQUEST_TIMED_OUT:
      return 'The leader has deleted the records, but not every follower has confirmed it yet'
    case errorCodes.NETWORK_EXCEPTION:
      return 'The leader did not answer, so it is not known whether it has deleted the records'
    default:
      return null
  }
}
