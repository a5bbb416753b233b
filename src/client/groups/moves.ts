/**
 * Resets or imports a group's committed offsets in two steps, a plan and its commit, so that the
 * user can see the plan first.
 */
import { byTopic, comparePartitions, partitionName, someOf } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import { errorName } from '#kafka/protocol'
import type { GroupDescription } from '../admin/group-description.ts'
import { groupOffsets, setGroupOffsets } from '../admin/group-offsets.ts'
import type { GroupRef } from '../admin/groups.ts'
import type { ClusterClient } from '../cluster-client.ts'
import { within } from '../offsets/offset-spec.ts'
import type { OffsetSpec } from '../offsets/offset-spec.ts'
import {
  listStartAndEndOffsets,
  partitionsOf,
  resolveOffsets,
  shiftByRecords,
} from '../offsets/resolve.ts'
import type { TopicSelection } from '../partitions.ts'
import type { PartitionPosition } from './commands.ts'
import { counted } from './finding.ts'
import { flushGroup } from './flush.ts'

export interface Move extends TopicPartition {
  /** Null: nothing is committed. */
  readonly current: number | null
  /** Within the log. Null: the partition is not moved. */
  readonly offset: number | null
  /** Kafka's name of a refusal, or `NO_COMMITTED_OFFSET` for a shift with nothing to start from. */
  readonly error: string | null
  /** The offset that was typed or imported, if it lies outside the log. */
  readonly asked?: number
}

export type Target =
  | OffsetSpec
  /** Kafka's `--shift-by` counts offsets. */
  | { readonly kind: 'shift'; readonly count: number; readonly unit: 'records' | 'offsets' }

/**
 * Returns the moves, sorted. Throws KafkaError, ArgumentError.
 *
 * @param group null if it does not exist yet
 * @param selections null: every partition of the topics in which the group has committed. In one
 *   that is left without a commit, a consumer would start where its `auto.offset.reset` says.
 */
export async function planReset(
  client: ClusterClient,
  group: GroupRef | null,
  selections: readonly TopicSelection[] | null,
  target: Target,
  warn: (message: string) => void = () => {},
): Promise<Move[]> {
  const committed = group === null ? [] : await groupOffsets(client, group)
  const current = new Map(committed.map((it) => [partitionName(it), it.offset]))
  const wholeTopics = byTopic(committed).map(({ topic }) => ({ topic, partitions: null }))
  const partitions = await selected(client, selections ?? wholeTopics)
  const ends = await listStartAndEndOffsets(client, partitions)
  const counting = { isolation: 'read_committed', warn } as const
  const origins = committed.flatMap((it) => {
    const log = ends.get(partitionName(it))
    return log === undefined ? [] : [{ ...it, ...log }]
  })
  let targets: Map<string, number>
  if (target.kind !== 'shift')
    targets = await resolveOffsets(client, partitions, target, ends, counting)
  else if (target.unit === 'records')
    targets = await shiftByRecords(client, origins, target.count, counting)
  else targets = new Map(origins.map((it) => [partitionName(it), it.offset + target.count]))
  return partitions.map((partition) => {
    const name = partitionName(partition)
    const { start, end } = ends.get(name) ?? { start: 0, end: 0 }
    if (!targets.has(name) && start < end)
      return { ...partition, current: null, offset: null, error: 'NO_COMMITTED_OFFSET' }
    const offset = within(targets.get(name) ?? start, { start, end })
    const move = { ...partition, current: current.get(name) ?? null, offset, error: null }
    const isOutside = target.kind === 'offset' && target.offset !== offset
    return isOutside ? { ...move, asked: target.offset } : move
  })
}

/**
 * Like {@link planReset}, with an offset for each partition. One outside the log becomes the nearer
 * end, as in Kafka's tool (GroupOffsetsResetter, `checkOffsetsRange`).
 */
export async function planImport(
  client: ClusterClient,
  group: GroupRef | null,
  places: readonly PartitionPosition[],
): Promise<Move[]> {
  const committed = group === null ? [] : await groupOffsets(client, group)
  const current = new Map(committed.map((it) => [partitionName(it), it.offset]))
  const selections = byTopic(places).map(({ topic, items }) => ({
    topic,
    partitions: items.map(({ partition }) => partition),
  }))
  const ends = await listStartAndEndOffsets(client, await selected(client, selections))
  return places.toSorted(comparePartitions).map(({ topic, partition, offset: asked }) => {
    const name = partitionName(topic, partition)
    const { start, end } = ends.get(name) ?? { start: 0, end: 0 }
    const offset = within(asked, { start, end })
    const move = { topic, partition, current: current.get(name) ?? null, offset, error: null }
    return offset === asked ? move : { ...move, asked }
  })
}

async function selected(
  client: ClusterClient,
  selections: readonly TopicSelection[],
): Promise<TopicPartition[]> {
  const found = new Map<string, TopicPartition>()
  for (const { topic, partitions } of selections) {
    for (const it of await partitionsOf(client, [topic], partitions))
      found.set(partitionName(it), it)
  }
  return [...found.values()].sort(comparePartitions)
}

/** Such as "skip 5 records and read 0 records again, in 2 partitions (counted in offsets)". */
export function effectOf(moves: readonly Move[]): string {
  const steps = moves.flatMap(({ current, offset }) =>
    offset === null ? [] : [offset - (current ?? offset)],
  )
  const total = (sign: number): string =>
    counted(
      steps.reduce((sum, step) => sum + Math.max(0, sign * step), 0),
      'record',
    )
  return `skip ${total(1)} and read ${total(-1)} again, in ${counted(steps.length, 'partition')} (counted in offsets)`
}

/** Kafka neither moves the offsets of a group with members nor deletes it. Null if it has none. */
export function whyNotNow({ members }: GroupDescription): string | null {
  if (members.length === 0) return null
  const names = someOf(members.map(({ clientId, host }) => `${clientId} on ${host}`))
  return `stop its members first: ${names}. Kafka refuses this while a group has members. One that was killed counts until its session times out, usually within 45 s`
}

/** Commits and flushes the moves. Returns them with the error of each that was refused. Throws KafkaError. */
export async function commitMoves(
  client: ClusterClient,
  group: GroupRef,
  moves: readonly Move[],
  warn: (message: string) => void,
): Promise<Move[]> {
  const offsets = moves.flatMap(({ offset, ...move }) =>
    offset === null ? [] : [{ ...move, offset }],
  )
  const results = await setGroupOffsets(client, group, offsets)
  if (results.some(({ errorCode }) => errorCode === 0)) await flushGroup(client, group.group, warn)
  const errors = new Map(results.map((result) => [partitionName(result), result.errorCode]))
  return moves.map((move) => {
    const errorCode = errors.get(partitionName(move)) ?? 0
    return errorCode === 0 ? move : { ...move, error: errorName(errorCode) }
  })
}
