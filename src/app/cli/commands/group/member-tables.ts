/**
 * The member tables of `group describe`: the partitions of each member, and which member waits for
 * another member to give up a partition.
 */
import { byTopic } from '#foundation/base'
import type { GroupDescription, GroupKind, GroupMember, Subtopology } from '#client/admin'
import type { Column } from '../../text/table.ts'

const WHO: readonly Column<GroupMember>[] = [
  { title: 'member', cell: ({ memberId }) => memberId },
  { title: 'instance', cell: ({ instanceId }) => instanceId },
  { title: 'client', cell: ({ clientId }) => clientId },
  { title: 'host', cell: ({ host }) => host },
]
const PARTITIONS: Column<GroupMember> = {
  title: 'partitions',
  align: 'right',
  cell: ({ partitions }) => partitions.length,
}
const EPOCH: Column<GroupMember> = { title: 'epoch', align: 'right', cell: ({ epoch }) => epoch }
const SUBSCRIPTION: Column<GroupMember> = {
  title: 'subscribes to',
  cell: ({ topics, regex }) => [...topics, ...(regex === null ? [] : [`/${regex}/`])].join(','),
}

export function memberColumns(kind: GroupKind): Column<GroupMember>[] {
  const columns: Record<GroupKind, Column<GroupMember>[]> = {
    classic: [...WHO, PARTITIONS],
    consumer: [
      ...WHO,
      PARTITIONS,
      { title: 'target', align: 'right', cell: ({ target }) => target?.length ?? null },
      EPOCH,
      { title: 'protocol', cell: ({ isClassic }) => (isClassic ? 'classic' : 'consumer') },
      SUBSCRIPTION,
    ],
    share: [...WHO.filter(({ title }) => title !== 'instance'), PARTITIONS, EPOCH, SUBSCRIPTION],
    streams: [
      ...WHO,
      EPOCH,
      { title: 'process', cell: ({ tasks }) => tasks?.processId ?? null },
      { title: 'endpoint', cell: ({ tasks }) => tasks?.endpoint ?? null },
      { title: 'active tasks', cell: ({ tasks }) => listed(tasks?.active) },
      { title: 'standby tasks', cell: ({ tasks }) => listed(tasks?.standby) },
    ],
  }
  return columns[kind]
}

export const SUBTOPOLOGY_COLUMNS: readonly Column<Subtopology>[] = [
  { title: 'subtopology', cell: ({ id }) => id },
  { title: 'reads', cell: (it) => listed([...it.sourceTopics, ...it.repartitionTopics]) },
  { title: 'changelogs', cell: ({ changelogTopics }) => listed(changelogTopics) },
]

function listed(names: readonly string[] = []): string | null {
  return names.join(',') || null
}

interface WaitRow {
  readonly member: string
  /** As in `orders:0,3`. */
  readonly partitions: string
  readonly holder: string
}

export const WAIT_COLUMNS: readonly Column<WaitRow>[] = [
  { title: 'member', cell: ({ member }) => member },
  { title: 'waits for', cell: ({ partitions }) => partitions },
  { title: 'held by', cell: ({ holder }) => holder },
]

/** One row for each pair of members and each topic. */
export function waitRows({
  members,
  waits,
}: Pick<GroupDescription, 'members' | 'waits'>): WaitRow[] {
  const names = new Map(
    members.map((it) => [it.memberId, `${it.memberId} (${it.clientId} on ${it.host})`]),
  )
  const nameOf = (memberId: string): string => names.get(memberId) ?? memberId
  return [...Map.groupBy(waits, ({ memberId }) => memberId)].flatMap(([memberId, own]) =>
    [...Map.groupBy(own, ({ heldBy }) => heldBy)].flatMap(([heldBy, held]) =>
      byTopic(held).map(({ topic, items }) => ({
        member: nameOf(memberId),
        partitions: `${topic}:${items.map(({ partition }) => partition).join(',')}`,
        holder: heldBy === null ? 'nobody: it comes with the next heartbeat' : nameOf(heldBy),
      })),
    ),
  )
}
