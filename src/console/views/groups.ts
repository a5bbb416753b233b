/** Consumer groups and their lag, counted as `highwater group` counts it. */
import * as v from 'valibot'
import {
  committedOffsets,
  describeGroup,
  groupLag,
  lagOfGroups,
  listGroups,
  outOfRangeText,
  totalLag,
} from '../../client/admin/index.ts'
import type { ClusterClient } from '../../client/index.ts'
import { errorCodes } from '../../protocol/index.ts'
import type { Views } from '../contract/index.ts'
import { BadRequest, firstOf, listQuery, matches } from '../core/endpoint.ts'
import type { Endpoint } from '../core/endpoint.ts'

export const groups: Endpoint<Views['groups']> = {
  query: v.object({ ...listQuery, sort: v.picklist(['name', 'lag']) }),
  everyMs: 1_000,
  async run({ client }, { search, limit, sort }) {
    const all = (await listGroups(client)).filter(({ group }) => matches(group, search))
    // Only sorting by lag needs the offsets of groups that the page does not show.
    const lags = await lagOfGroups(client, sort === 'lag' ? all : all.slice(0, limit))
    const rows = lags.map(({ group, state, type, partitions }) => ({
      group,
      state,
      type,
      topics: [...new Set(partitions.map(({ topic }) => topic))],
      lag: totalLag(partitions),
    }))
    if (sort === 'lag') rows.sort((a, b) => (b.lag ?? -1) - (a.lag ?? -1))
    return { rows: rows.slice(0, limit), total: all.length }
  },
}

export const group: Endpoint<Views['group']> = {
  query: v.object({ ...listQuery, group: v.string() }),
  everyMs: 1_000,
  async run({ client }, { group, search, limit }) {
    await checkGroupsExist(client)
    const { state, members } = await describeGroup(client, group)
    const lags = await groupLag(client, members, await committedOffsets(client, group, null))
    const rows = lags
      .filter(({ topic }) => matches(topic, search))
      .map((it) => ({ ...it, problem: outOfRangeText(it) }))
    return {
      state,
      lag: totalLag(lags),
      members: members.map((it) => ({ ...it, partitions: it.partitions.length })),
      partitions: firstOf(rows, limit),
    }
  },
}

/** Asking for a group's coordinator creates the offsets topic, and looking must change nothing. Throws BadRequest. */
export async function checkGroupsExist(client: ClusterClient): Promise<void> {
  const { topics } = await client.metadata(['__consumer_offsets'])
  const isHidden = topics[0]?.errorCode === errorCodes.TOPIC_AUTHORIZATION_FAILED
  if (!isHidden && !topics[0]?.partitions.length)
    throw new BadRequest('Cannot find the group: the cluster has no groups yet')
}
