/** Groups of every kind and their lag, counted as `highwater group` counts it. */
import * as v from 'valibot'
import { partitionName } from '../../base/index.ts'
import {
  describeGroup,
  groupLag,
  groupOffsets,
  lagOfGroups,
  listGroups,
  outOfRangeText,
  totalLag,
  unknownLags,
} from '../../client/admin/index.ts'
import type { GroupMember as DescribedMember, PartitionLag } from '../../client/admin/index.ts'
import type { ClusterClient } from '../../client/index.ts'
import { OFFSETS_TOPIC } from '../../metadata/index.ts'
import { errorCodes } from '../../protocol/index.ts'
import type { GroupMember, Lag, Views } from '../contract/index.ts'
import { BadRequest, firstOf, listQuery, matches } from '../core/endpoint.ts'
import type { Endpoint } from '../core/endpoint.ts'
import { queueFacts } from './queue.ts'

export const groups: Endpoint<Views['groups']> = {
  query: v.object({ ...listQuery, sort: v.picklist(['name', 'lag']) }),
  everyMs: 1_000,
  async run({ client }, { search, limit, sort }) {
    const unknown = await leaderlessTexts(client)
    const listed = await listGroups(client, ({ message }) =>
      unknown.push(`The list may lack groups: ${message}`),
    )
    const all = listed.filter(({ group }) => matches(group, search))
    // Only sorting by lag needs the offsets of groups that the page does not show.
    const lags = await lagOfGroups(client, sort === 'lag' ? all : all.slice(0, limit))
    const rows = lags.map(({ group, state, type, kind, partitions, failure }) => ({
      group,
      state,
      type,
      kind,
      ...summaryOf(partitions),
      problem: failure ?? null,
    }))
    if (sort === 'lag') rows.sort((a, b) => (b.lag ?? -1) - (a.lag ?? -1))
    return { rows: rows.slice(0, limit), total: all.length, unknown }
  },
}

export const group: Endpoint<Views['group']> = {
  query: v.object({ ...listQuery, group: v.string() }),
  everyMs: 1_000,
  async run({ cluster, client }, { group, search, limit }) {
    await checkGroupsExist(client)
    const described = await describeGroup(client, group)
    const { state, kind, groupEpoch, members } = described
    const lags = await groupLag(client, members, await groupOffsets(client, described))
    const facts = kind === 'share' ? await queueFacts(cluster, client, group, lags) : null
    const rows = lags
      .filter(({ topic }) => matches(topic, search))
      .map((it) => ({
        ...it,
        problem: facts?.problemIn(it) ?? outOfRangeText(it),
        ...(facts && { deliveries: facts.deliveriesIn(it) }),
      }))
    const waits = described.waits.filter(({ topic }) => matches(topic, search))
    return {
      state,
      kind,
      epoch: groupEpoch,
      ...summaryOf(lags),
      members: members.map((it) => ({
        ...memberOf(it),
        ...(facts && { inFlight: facts.inFlightWith(it.memberId) }),
      })),
      waits: firstOf(waits, limit),
      partitions: firstOf(rows, limit),
      queue: facts?.queue ?? null,
    }
  },
}

function memberOf({ partitions, target, ...member }: DescribedMember): GroupMember {
  const wanted = new Set((target ?? partitions).map(partitionName))
  const kept = partitions.filter((it) => wanted.has(partitionName(it))).length
  return {
    ...member,
    partitions: partitions.length,
    givesUp: partitions.length - kept,
    waitsFor: wanted.size - kept,
  }
}

function summaryOf(partitions: readonly PartitionLag[]): Lag & { topics: string[] } {
  return {
    topics: [...new Set(partitions.map(({ topic }) => topic))],
    lag: totalLag(partitions),
    uncounted: unknownLags(partitions),
  }
}

/** No broker lists the groups in a partition of the offsets topic that has no leader. */
async function leaderlessTexts(client: ClusterClient): Promise<string[]> {
  const { topics } = await client.metadata([OFFSETS_TOPIC])
  return topics[0]?.partitions.some(({ leaderId }) => leaderId < 0)
    ? [`The list may lack groups: a partition of ${OFFSETS_TOPIC} has no leader`]
    : []
}

/** Asking for a group's coordinator creates the offsets topic, and looking must change nothing. Throws BadRequest. */
export async function checkGroupsExist(client: ClusterClient): Promise<void> {
  const { topics } = await client.metadata([OFFSETS_TOPIC])
  if (topics[0]?.partitions.length) return
  // If the user may not see that topic, any group proves that it exists.
  const isHidden = topics[0]?.errorCode === errorCodes.TOPIC_AUTHORIZATION_FAILED
  if (isHidden && (await listGroups(client, () => {})).length > 0) return
  throw new BadRequest('Cannot find the group: the cluster lists no groups')
}
