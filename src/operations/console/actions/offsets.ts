/**
 * The endpoints that preview a reset or CSV import of a group's offsets, commit exactly what the
 * preview showed, and export the offsets as CSV.
 */
import * as v from 'valibot'
import { partitionName } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import { KafkaError } from '#client'
import type { ClusterClient } from '#client'
import {
  checkOwners,
  committedOffsets,
  describeGroup,
  findGroup,
  groupOffsets,
  setGroupOffsets,
} from '#client/admin'
import type { GroupDescription } from '#client/admin'
import * as groups from '#client/groups'
import type { Changes, OffsetMove, Questions } from '../contract/index.ts'
import {
  BadRequest,
  int32,
  namesOf,
  natural,
  PartlyDone,
  position,
  topicName,
} from '../core/endpoint.ts'
import type { Endpoint } from '../core/endpoint.ts'
import { forceQuery } from '../core/owners.ts'
import { checkGroupsExist } from '../views/groups.ts'

export const planOffsets: Endpoint<Questions['planOffsets']> = {
  query: v.object({
    group: v.string(),
    topic: v.string(),
    partition: v.optional(int32),
    to: position,
  }),
  async run({ client }, { group, topic, partition, to }) {
    await checkGroupsExist(client)
    const partitions = partition === undefined ? null : [partition]
    const selections = topic === '' ? null : [{ topic, partitions }]
    const moves = await groups.planReset(client, await findGroup(client, group), selections, to)
    if (moves.length > 0) return offsetMoves(moves)
    throw new BadRequest(`Cannot move offsets: group '${group}' has committed none`)
  },
}

/** Of a file with several groups, takes the lines of this one. */
export const planImport: Endpoint<Questions['planImport']> = {
  query: v.object({ group: v.string(), csv: v.string() }),
  async run({ client }, { group, csv }) {
    const lines = groups.offsetsByGroup(groups.parseOffsetsCsv(csv), [group]).get(group) ?? []
    await checkGroupsExist(client)
    return offsetMoves(await groups.planImport(client, await describeGroup(client, group), lines))
  },
}

function offsetMoves(moves: readonly groups.Move[]): OffsetMove[] {
  return moves.flatMap(({ topic, partition, current, offset, asked }) =>
    offset === null ? [] : [{ topic, partition, current, offset, asked }],
  )
}

export const exportOffsets: Endpoint<Questions['exportOffsets']> = {
  query: v.object({ group: v.string() }),
  async run({ client }, { group }) {
    await checkGroupsExist(client)
    const offsets = await groupOffsets(client, await describeGroup(client, group))
    if (offsets.length === 0)
      throw new BadRequest(`Cannot export offsets: group '${group}' has committed none`)
    return { csv: groups.formatOffsetsCsv(offsets.map((it) => ({ ...it, group: null }))) }
  },
}

const move = v.object({
  topic: topicName,
  partition: int32,
  current: v.nullable(natural),
  offset: natural,
})

export const moveOffsets: Endpoint<Changes['moveOffsets']> = {
  query: v.object({
    group: v.string(),
    moves: v.pipe(v.array(move), v.minLength(1)),
    ...forceQuery,
  }),
  async run({ client }, { group, moves, force }) {
    const action = `move the offsets of group '${group}'`
    await checkGroupsExist(client)
    const found = await describeGroup(client, group)
    if (!force)
      await checkOwners(client, [{ action: 'change the offsets of', group, places: moves }])
    const obstacle = await obstacleOf(client, found, moves)
    if (obstacle !== null) throw new BadRequest(`Cannot ${action}: ${obstacle}`)
    // A commit replaces the metadata that the consumer has stored with its offset. A share
    // group changes even if its offset stays: it forgets which later records are done.
    const needed = moves.filter(
      ({ current, offset }) => current !== offset || found.kind === 'share',
    )
    const name = JSON.stringify(group)
    if (needed.length === 0) return { done: `The offsets of group ${name} are there already` }
    const results = await setGroupOffsets(client, found, needed)
    const moved = results.filter(({ errorCode }) => errorCode === 0)
    const where = `${moved.length} partition${moved.length === 1 ? '' : 's'} of ${namesOf(topicsOf(moved))}`
    let done = `Moved the offsets of group ${name} in ${where}`
    if (moved.length > 0) await groups.flushGroup(client, group, (it) => (done += `. ${it}`))
    const refused = results.find(({ errorCode }) => errorCode !== 0)
    if (refused === undefined) return { done }
    const error = new KafkaError(refused.errorCode, `${action} in ${partitionName(refused)}`)
    throw moved.length === 0 ? error : new PartlyDone(error.message, done)
  },
}

/** Why the move would not last, or would not do what the preview showed. Null if nothing is in its way. */
async function obstacleOf(
  client: ClusterClient,
  found: GroupDescription,
  moves: readonly OffsetMove[],
): Promise<string | null> {
  const { group, kind } = found
  const running = groups.whyNotNow(found)
  if (running !== null) return running
  // An offset in an open transaction would replace the moved one later.
  const committed = await (kind === 'share'
    ? groupOffsets(client, found)
    : committedOffsets(client, group, moves, { requireStable: true }))
  const now = new Map(committed.map((it) => [partitionName(it), it.offset]))
  const isSame = moves.every((it) => (now.get(partitionName(it)) ?? null) === it.current)
  return isSame ? null : 'they changed after the preview; preview again'
}

function topicsOf(partitions: readonly TopicPartition[]): string[] {
  return [...new Set(partitions.map(({ topic }) => topic))]
}
