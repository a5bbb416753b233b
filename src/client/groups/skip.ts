/**
 * Moves a group past exactly one record: the first that it has not committed in a partition.
 * Without a committed offset, that is the first record of the log.
 */
import { partitionName } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import { describeGroup } from '../admin/group-description.ts'
import { setGroupOffsets } from '../admin/group-offsets.ts'
import { committedOffsets } from '../admin/groups.ts'
import type { ClusterClient } from '../cluster-client.ts'
import { FetchLoop } from '../consumer/fetch-loop.ts'
import { ArgumentError, checkError, KafkaError } from '../errors.ts'
import { listStartAndEndOffsets, partitionsOf } from '../offsets/resolve.ts'
import type { ConsumedRecord } from '../record.ts'
import type { PartitionPosition } from './commands.ts'
import { flushGroup } from './flush.ts'
import { whyNotNow } from './moves.ts'

/** `offset` is the record's. Markers and compaction can leave a gap between `current` and it. */
export interface Skip extends PartitionPosition {
  readonly group: string
  /** The committed offset; null if the group has none in this partition. */
  readonly current: number | null
  readonly timestampMs: number
  /** The start of the key, as text or in hex. Null if the record has none. */
  readonly key: string | null
  /** What the user must do before the record can be skipped. */
  readonly obstacle: string | null
}

const KEY_BYTES_MAX = 64

/**
 * Finds the record. Throws KafkaError, ArgumentError.
 *
 * @param expected refuse unless the group stands at this offset, so that a repetition skips no more
 */
export async function planSkip(
  client: ClusterClient,
  group: string,
  { topic, partition }: TopicPartition,
  expected: number | null,
): Promise<Skip> {
  const place = { topic, partition }
  const name = partitionName(place)
  const refusal = (why: string): Error =>
    new ArgumentError(`Cannot skip a record of ${name} for group '${group}': ${why}`)
  const found = await describeGroup(client, group)
  if (found.kind === 'share') {
    throw refusal(
      'it is a queue, which gives up a record by itself after share.delivery.count.limit deliveries',
    )
  }
  await partitionsOf(client, [topic], [partition])
  const current = (await committedOffsets(client, group, [place]))[0]?.offset ?? null
  const { start = 0, end = 0 } = (await listStartAndEndOffsets(client, [place])).get(name) ?? {}
  const from = current ?? start
  if (from < start)
    throw refusal(`the record at its offset ${from} is deleted; move the offset instead`)
  const record = from < end ? await firstRecord(client, place, from, end) : null
  if (expected !== null && expected !== from && expected !== record?.offset) {
    throw refusal(
      current === null
        ? `it has committed no offset there, and the log begins at ${start}, not at ${expected}; move the offset to ${expected + 1} instead`
        : `it stands at offset ${current}, not at ${expected}`,
    )
  }
  if (record === null)
    throw refusal(current === null ? 'there is none' : 'it has read all records there')
  const { offset, timestampMs, key } = record
  const obstacle = whyNotNow(found)
  return { group, ...place, offset, current, timestampMs, key: key && keyText(key), obstacle }
}

/**
 * Also finds aborted records. Passing over them would cost a read_uncommitted consumer a record
 * that it has never seen.
 */
async function firstRecord(
  client: ClusterClient,
  place: TopicPartition,
  from: number,
  to: number,
): Promise<ConsumedRecord | null> {
  let found: ConsumedRecord | null = null
  await new FetchLoop(client, [{ ...place, from, to }], {
    isolation: 'read_uncommitted',
    signal: new AbortController().signal,
    warn: () => {},
    take({ records: [first] }) {
      found ??= first ?? null
      return Promise.resolve(first?.offset ?? null)
    },
  }).run()
  return found
}

function keyText(key: Buffer): string {
  const start = key.subarray(0, KEY_BYTES_MAX)
  const isCut = start.length < key.length
  // A cut may split the last character.
  const text = isCut ? start.toString().replace(/\uFFFD$/, '') : start.toString()
  const shown = /[\p{Cc}\uFFFD]/u.test(text) ? `0x${start.toString('hex')}` : text
  return isCut ? `${shown}…` : shown
}

/** Commits the offset after the record, unless the group has moved since the plan. Throws KafkaError. */
export async function skipRecord(
  client: ClusterClient,
  { group, topic, partition, offset, current }: Skip,
  warn: (message: string) => void = () => {},
): Promise<void> {
  const place = { topic, partition }
  const action = `skip offset ${offset} of ${partitionName(place)} for group '${group}'`
  const found = await describeGroup(client, group)
  const obstacle = whyNotNow(found)
  if (obstacle !== null) throw new KafkaError(errorCodes.NON_EMPTY_GROUP, action, obstacle)
  // An offset in an open transaction would replace the new one later.
  const [now] = await committedOffsets(client, group, [place], { requireStable: true })
  if ((now?.offset ?? null) !== current) {
    const change =
      current === null ? 'has committed there by now' : `no longer stands at offset ${current}`
    throw new ArgumentError(`Cannot ${action}: the group ${change}`)
  }
  const commit = { ...place, offset: offset + 1, metadata: now?.metadata ?? '' }
  const [result] = await setGroupOffsets(client, found, [commit])
  checkError(result?.errorCode ?? errorCodes.UNKNOWN_SERVER_ERROR, action)
  await flushGroup(client, group, warn)
}
