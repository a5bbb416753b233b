/**
 * The endpoints that add partitions to a topic, purge its oldest records, delete it, and preview a
 * purge or deletion. Internal topics are refused here, whatever the page offers.
 */
import * as v from 'valibot'
import { someOf } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import { checkError, KafkaError } from '#client'
import type { ClusterClient } from '#client'
import {
  addPartitions as grow,
  checkOwners,
  deletesRecords,
  deleteTopics,
  describeTopics,
  explainTrimError,
  lagOfGroups,
  listGroups,
  planTrim,
  trim,
  trimmedText,
} from '#client/admin'
import type { Cut, GroupLag, TopicState } from '#client/admin'
import { effectsOf, planTopicTrim } from '#libraries/replicated-log/inspect'
import { afterDeletion, measureBackup } from '#operations/doctor'
import type { Changes, Questions } from '../contract/index.ts'
import { topicFacts } from '../core/cluster.ts'
import { BadRequest, int32, natural, PartlyDone, position, topicName } from '../core/endpoint.ts'
import type { Endpoint } from '../core/endpoint.ts'
import { forceQuery } from '../core/owners.ts'
import { sizesOfSome } from '../views/topic-sizes.ts'
import { WHY_INTERNAL_STAYS } from '../views/topics.ts'

export const addPartitions: Endpoint<Changes['addPartitions']> = {
  query: v.object({ topic: topicName, partitions: int32, ...forceQuery }),
  async run({ cluster, client }, { topic, partitions: count, force }) {
    const action = `add partitions to topic '${topic}'`
    const { partitions } = await ordinaryTopic(client, action, topic)
    if (!force) await checkOwners(client, [{ action: 'add partitions to', topic }])
    const [result] = await grow(client, [{ name: topic, count }])
    checkError(result?.errorCode ?? -1, action, result?.errorMessage)
    cluster.topics.forget()
    return { done: `Raised the partitions of ${topic} from ${partitions.length} to ${count}` }
  },
}

export const planPurge: Endpoint<Questions['planPurge']> = {
  query: v.object({ topic: topicName, partition: v.nullable(int32), before: position }),
  async run({ client }, { topic, partition, before }) {
    const { topicId } = await ordinaryTopic(client, `purge topic '${topic}'`, topic)
    const planned = await planTrim(client, topic, partition === null ? null : [partition], before)
    const cuts = planned.filter(deletesRecords)
    const [first] = cuts
    if (first === undefined) return { topicId, cuts, sentences: ['There is no record to delete'] }
    const { groups, doubts } = await readersOf(client, topic)
    const range = cuts.length === 1 ? `: ${rangeText(first)}` : ''
    const loss = `This deletes ${trimmedText(cuts)} of ${topic}${range}. It cannot be undone`
    const plan = (await planTopicTrim(client, topic, cuts))?.plan
    const effects = plan ? effectsOf(plan) : []
    return { topicId, cuts, sentences: [loss, ...effects, unreadText(groups, cuts), ...doubts] }
  },
}

export const purge: Endpoint<Changes['purge']> = {
  query: v.object({
    topic: topicName,
    topicId: v.string(),
    cuts: v.array(v.object({ partition: int32, start: natural, end: natural, newStart: natural })),
    ...forceQuery,
  }),
  async run({ client }, { topic, topicId, cuts, force }) {
    await ordinaryTopic(client, `purge topic '${topic}'`, topic, topicId)
    if (!force) {
      const refusal = (await planTopicTrim(client, topic, cuts))?.refusal
      await checkOwners(client, [{ action: 'trim', topic, refusal }])
    }
    const results = await trim(client, cuts.map((it) => ({ ...it, topic })).filter(deletesRecords))
    // After a timeout the records are gone too: only a follower's confirmation is missing.
    const purged = results.filter(
      ({ errorCode }) => errorCode === 0 || errorCode === errorCodes.REQUEST_TIMED_OUT,
    )
    const done = `Purged ${trimmedText(purged)} of ${topic}`
    const failed = results.filter(({ errorCode }) => errorCode !== 0)
    const errorCode = failed[0]?.errorCode
    if (errorCode === undefined) return { done }
    const action = `purge partition ${someOf(failed.map((it) => it.partition))} of topic '${topic}'`
    const { message } = new KafkaError(errorCode, action, explainTrimError(errorCode))
    throw purged.length === 0 ? new BadRequest(message) : new PartlyDone(message, done)
  },
}

export const planDeletion: Endpoint<Questions['planDeletion']> = {
  query: v.object({ topic: topicName }),
  async run({ cluster, client }, { topic }) {
    const { topicId } = await ordinaryTopic(client, `delete topic '${topic}'`, topic)
    const [sizes, { groups, doubts }, { backup, unarchived }] = await Promise.all([
      topicFacts(client, topic).then((facts) => sizesOfSome(cluster, [facts])),
      readersOf(client, topic),
      cluster.nodes.get().then((nodes) => measureBackup(client, nodes, [topic])),
    ])
    const readers =
      groups.length === 0
        ? 'No group that you may see has offsets in it'
        : `These groups read it, and lose their offsets in it: ${someOf(groups.map((it) => it.group))}`
    const restore = afterDeletion(backup, topicId, unarchived[0])
    return { topicId, size: sizes.get(topic) ?? null, sentences: [readers, ...doubts, restore] }
  },
}

export const deleteTopic: Endpoint<Changes['deleteTopic']> = {
  query: v.object({ topic: topicName, topicId: v.string(), ...forceQuery }),
  async run({ cluster, client }, { topic, topicId, force }) {
    const action = `delete topic '${topic}'`
    await ordinaryTopic(client, action, topic, topicId)
    if (!force) await checkOwners(client, [{ action: 'delete', topic }])
    const [result] = await deleteTopics(client, [{ topicId }])
    checkError(result?.errorCode ?? -1, action, result?.errorMessage)
    cluster.topics.forget()
    return { done: `Deleted topic ${topic}` }
  },
}

/**
 * Throws BadRequest for an internal topic, and KafkaError for one that does not exist.
 *
 * @param topicId that of the topic which the user has seen in a preview
 */
async function ordinaryTopic(
  client: ClusterClient,
  action: string,
  name: string,
  topicId?: string,
): Promise<TopicState> {
  const [found] = await describeTopics(client, [name])
  const topic = found as TopicState
  if (topic.isInternal) throw new BadRequest(`Cannot ${action}. ${WHY_INTERNAL_STAYS}`)
  if (topicId !== undefined && topicId !== topic.topicId)
    throw new BadRequest(`Cannot ${action}: it was deleted and created again since the preview`)
  return topic
}

/** The groups with offsets in the topic, each with only those partitions, and why there may be more. */
async function readersOf(
  client: ClusterClient,
  topic: string,
): Promise<{ groups: GroupLag[]; doubts: string[] }> {
  const doubts: string[] = []
  const listed = await listGroups(client, (it) => doubts.push(`There may be more: ${it.message}`))
  const all = await lagOfGroups(client, listed, { topics: [topic], isHasty: true })
  if (all.some(({ failure }) => failure !== undefined))
    doubts.push('There may be more: the offsets of some groups could not be read')
  return { groups: all.filter(({ partitions }) => partitions.length > 0), doubts }
}

function rangeText({ partition, start, newStart }: Cut): string {
  return `offsets ${start} to ${newStart - 1} of partition ${partition}`
}

/** A group without a commit in a partition has read nothing of it, as far as the cluster knows. */
function unreadText(groups: readonly GroupLag[], cuts: readonly Cut[]): string {
  const behind = groups.flatMap(({ group, partitions }) => {
    const committed = new Map(partitions.map((it) => [it.partition, it.committed]))
    const unread = cuts.reduce(
      (sum, { partition, start, newStart }) =>
        sum + Math.max(0, newStart - Math.max(start, committed.get(partition) ?? start)),
      0,
    )
    return unread === 0 ? [] : `${group} (${unread.toLocaleString('en-US')} unread)`
  })
  return behind.length === 0
    ? 'No group that you may see has yet to read them'
    : `These groups have not read all of them: ${someOf(behind)}`
}
