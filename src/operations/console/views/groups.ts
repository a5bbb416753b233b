/**
 * The views of the group list and of a single group, for groups of every kind. They count the lag
 * as `highwater group` does.
 */
import * as v from 'valibot'
import { partitionName, someOf } from '#foundation/base'
import { OFFSETS_TOPIC } from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import { findLeaders } from '#client'
import type { ClusterClient } from '#client'
import { lagOfGroups, listGroups, outOfRangeText, totalLag, unknownLags } from '#client/admin'
import type { GroupMember as DescribedMember, GroupSummary, PartitionLag } from '#client/admin'
import { COMMIT_INTERVAL_MS, diagnose, whyNotNow } from '#client/groups'
import type { GroupMember, Lag, Views } from '../contract/index.ts'
import { parseOrder } from '../contract/order.ts'
import { BadRequest, firstOf, inOrder, listQuery, matches, topicName } from '../core/endpoint.ts'
import type { Endpoint } from '../core/endpoint.ts'
import { lookAtGroup } from './group-watches.ts'
import { jobQueueOf } from './job-queues.ts'
import { queueFacts } from './queue.ts'

const BY_SUMMARY = {
  group: (it: GroupSummary) => it.group,
  state: (it: GroupSummary) => it.state,
  kind: (it: GroupSummary) => it.kind,
}

export const groups: Endpoint<Views['groups']> = {
  query: v.object({
    ...listQuery,
    sort: v.picklist(['name', 'lag']),
    topic: v.optional(topicName),
  }),
  everyMs: 1_000,
  async run({ client }, { search, limit, sort, topic, ...query }) {
    const order = query.order || (sort === 'lag' ? '-lag' : '')
    const topics = topic === undefined ? undefined : [topic]
    // A topic that is missing or hidden must not look like one that nobody reads.
    if (topics !== undefined) await findLeaders(client, topics)
    const unknown = await leaderlessTexts(client)
    const listed = await listGroups(client, ({ message }) =>
      unknown.push(`The list may lack groups: ${message}`),
    )
    const all = inOrder(
      listed.filter(({ group }) => matches(group, search)),
      order,
      BY_SUMMARY,
    )
    // The offsets of groups that the page does not show are read only to choose or sort by them.
    const needsAll = topics !== undefined || parseOrder(order).column === 'lag'
    const lags = await lagOfGroups(client, needsAll ? all : all.slice(0, limit), { topics })
    const chosen = topics === undefined ? lags : lags.filter((it) => it.partitions.length > 0)
    if (topics !== undefined && lags.some(({ failure }) => failure !== undefined))
      unknown.push('Groups whose offsets cannot be read are left out')
    const rows = chosen.map(({ group, state, type, kind, partitions, failure }) => ({
      group,
      state,
      type,
      kind,
      ...summaryOf(partitions),
      problem: failure ?? null,
    }))
    return {
      rows: inOrder(rows, order, { lag: (it) => it.lag }).slice(0, limit),
      total: needsAll ? rows.length : all.length,
      unknown,
    }
  },
}

const BY_PARTITION = {
  topic: (it: PartitionLag) => it.topic,
  partition: (it: PartitionLag) => it.partition,
  committed: (it: PartitionLag) => it.committed,
  end: (it: PartitionLag) => it.end,
  lag: (it: PartitionLag) => it.lag,
  consumer: (it: PartitionLag) => it.clientId,
}

export const group: Endpoint<Views['group']> = {
  query: v.object({ ...listQuery, group: v.string() }),
  everyMs: 1_000,
  async run({ cluster, client }, { group, search, limit, order }) {
    await checkGroupsExist(client)
    const watch = await lookAtGroup(cluster, client, group)
    const { group: described, partitions: lags } = watch.last
    const { state, kind, groupEpoch, members } = described
    const facts = kind === 'share' ? await queueFacts(cluster, client, group, lags) : null
    const diagnosis = diagnose(watch, COMMIT_INTERVAL_MS)
    const still = diagnosis.findings.find(({ cause }) => cause === 'standstill')?.place
    const stillText = (it: PartitionLag): string | null =>
      still && partitionName(still) === partitionName(it) ? 'stands still' : null
    const rows = lags
      .filter(({ topic }) => matches(topic, search))
      .map((it) => ({
        ...it,
        problem: facts?.problemIn(it) ?? outOfRangeText(it) ?? stillText(it),
        ...(facts && { deliveries: facts.deliveriesIn(it) }),
      }))
      .sort((a, b) => Number(b.problem !== null) - Number(a.problem !== null))
    const waits = described.waits.filter(({ topic }) => matches(topic, search))
    return {
      diagnosis,
      obstacle: whyNotNow(described),
      state,
      kind,
      epoch: groupEpoch,
      ...summaryOf(lags),
      members: members.map((it) => ({
        ...memberOf(it),
        ...(facts && { inFlight: facts.inFlightWith(it.memberId) }),
      })),
      waits: firstOf(waits, limit),
      partitions: firstOf(inOrder(rows, order, BY_PARTITION), limit),
      queue: facts?.queue ?? null,
      jobQueue: await jobQueueOf(cluster, described),
    }
  },
}

function memberOf({ partitions, target, tasks, ...member }: DescribedMember): GroupMember {
  const wanted = new Set((target ?? partitions).map(partitionName))
  const kept = partitions.filter((it) => wanted.has(partitionName(it))).length
  return {
    ...member,
    partitions: partitions.length,
    givesUp: partitions.length - kept,
    waitsFor: wanted.size - kept,
    ...(tasks && { tasks: { active: someOf(tasks.active), standby: someOf(tasks.standby) } }),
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
