/**
 * Implements `consume --offset` for a share group: the option says where to begin in a partition
 * that has no start offset yet. A member cannot choose its start offset, and by default the cluster
 * begins at the end. So the start offsets are set before the first member joins.
 */
import { partitionName } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import { checkError, KafkaError, nullOnError } from '#client'
import type { ClusterClient } from '#client'
import { describeConfigs, groupOffsets, setGroupOffsets } from '#client/admin'
import type { GroupRef } from '#client/admin'
import { listStartAndEndOffsets, partitionsOf, resolveOffsets, within } from '#client/offsets'
import type { OffsetSpec } from '#client/offsets'
import { note } from '../../command-kit.ts'
import { oneLine } from '../../output.ts'

const RESET_KEY = 'share.auto.offset.reset'

interface Start {
  readonly groupId: string
  readonly topics: readonly string[]
  readonly from: OffsetSpec
  /** The user has given `from`. Its default yields to the group's own setting. */
  readonly isChosen: boolean
}

export async function startQueue(client: ClusterClient, start: Start): Promise<void> {
  const { groupId, topics, from, isChosen } = start
  const group = { group: groupId, kind: 'share' } as const
  const all = await partitionsOf(client, topics, null)
  // Setting an offset makes the queue forget what is done, so never rely on a look that has failed.
  const isFirst = await client.lacksCoordinatorTopicFor('group')
  const fresh = isFirst ? all : await withoutOffset(client, group, all)
  if (fresh.length === 0) {
    const advice = `'highwater group reset-offsets ${groupId}' moves it`
    if (isChosen) note(oneLine(`--offset has no effect: the queue goes on where it is; ${advice}`))
    return
  }
  if (!isChosen && (await hasOwnReset(client, groupId))) return
  if (await trySetting(client, group, fresh, from)) return
  // Another member may have set them just now.
  if ((await withoutOffset(client, group, fresh)).length === 0) return
  note(
    oneLine(
      `the queue has members, so in partitions that are new to it, it begins where its ${RESET_KEY} says: by default at the end`,
    ),
  )
}

async function withoutOffset(
  client: ClusterClient,
  group: GroupRef,
  partitions: readonly TopicPartition[],
): Promise<TopicPartition[]> {
  const offsets = await groupOffsets(client, group).catch((error: unknown) => {
    if (error instanceof KafkaError && error.code === 'GROUP_ID_NOT_FOUND') return []
    throw error
  })
  const known = new Set(offsets.map((it) => partitionName(it)))
  return partitions.filter((it) => !known.has(partitionName(it)))
}

/** False too if the user may not read the group's settings. */
async function hasOwnReset(client: ClusterClient, name: string): Promise<boolean> {
  const values = await nullOnError(describeConfigs(client, { kind: 'group', name }), () => {})
  return values?.some((it) => it.name === RESET_KEY && !it.isDefault) === true
}

/** Returns false if the group has members. */
async function trySetting(
  client: ClusterClient,
  group: GroupRef,
  partitions: readonly TopicPartition[],
  from: OffsetSpec,
): Promise<boolean> {
  const ends = await listStartAndEndOffsets(client, partitions)
  const counting = { isolation: 'read_committed', warn: note } as const
  const asked = await resolveOffsets(client, partitions, from, ends, counting)
  const offsets = partitions.map((it) => {
    const { start = 0, end = 0 } = ends.get(partitionName(it)) ?? {}
    return { ...it, offset: within(asked.get(partitionName(it)) ?? start, { start, end }) }
  })
  try {
    for (const answer of await setGroupOffsets(client, group, offsets)) {
      checkError(answer.errorCode, `start the queue in ${partitionName(answer)}`)
    }
    return true
  } catch (error) {
    if (error instanceof KafkaError && error.code === 'NON_EMPTY_GROUP') return false
    throw error
  }
}
