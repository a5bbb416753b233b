/**
 * Lists the topics of a replicated log or a job queue, and checks that they can be restored
 * together.
 */
import { isoTime, queueOfTopic, queueTopicsByRole } from '#foundation/base'
import type { ArchiveReader, Point } from '#storage/archive'
import type { ClusterClient } from '#client'
import { findGroup, ownerOfTopic, possibleTopicsOf } from '#client/admin'
import type { OwnerName } from '#client/admin'
import { choosePoint, topicIdIn } from './choose.ts'
import type { PointQuery } from './choose.ts'
import { TopicRestoreError } from './error.ts'
import { withRestoreRetries } from './retries.ts'
import { describeTarget } from './target.ts'

/**
 * The topics that an owner always has, and those others that the point has. A shared state that was
 * ever written needs both of its topics, even if the point lacks one.
 */
export function topicsOfOwner(owner: OwnerName, point?: Point): string[] {
  const parts = possibleTopicsOf(owner)
  const state = parts.filter(({ role }) => role.startsWith('state'))
  const hasState = [...(point?.logs ?? [])].some(
    ([log, { end }]) => end > 0 && state.some(({ topic }) => log.startsWith(`${topic}/`)),
  )
  const isInPoint = (topic: string) => point !== undefined && topicIdIn(point, topic) !== null
  return parts
    .filter((it) => !it.isOptional || isInPoint(it.topic) || (hasState && state.includes(it)))
    .map(({ topic }) => topic)
}

/**
 * Refuses a topic that fits only the other parts of its queue. Beside a later shared state, the jobs
 * would be dropped as duplicates; without one, cancelled and finished jobs would run.
 *
 * @param queues those that come back whole
 */
export function checkNoPartOfQueue(point: Point, topic: string, queues: readonly string[]): void {
  const isInPoint = (name: string): boolean => topicIdIn(point, name) !== null
  const queue =
    queueOfTopic(topic, isInPoint) ?? queueOfTopic(topic.replace(/\.meta$/, ''), isInPoint)
  if (queue === null || queues.includes(queue)) return
  const { jobs, delayed, state, 'state-meta': meta } = queueTopicsByRole(queue)
  if (![jobs, delayed, state, meta].includes(topic)) return
  const why = `it is a part of job queue '${queue}', which would lose or repeat jobs if its parts were from different times. Restore them all with --queue ${queue}, or get a copy of the records with --as NEW_NAME`
  throw new TopicRestoreError('PART_OF_QUEUE', topic, why)
}

/** Refuses while a part of the owner exists, because that would not fit the restored ones. */
export async function checkOwnerIsGone(
  client: ClusterClient,
  reader: ArchiveReader,
  owner: OwnerName,
  query: Omit<PointQuery, 'topic'>,
): Promise<void> {
  const { kind, name } = owner
  const liveIds = new Map<string, string>()
  for (const { topic } of possibleTopicsOf(owner)) {
    const target = await describeTarget(client, topic)
    if (target?.mark === null) liveIds.set(topic, target.topicId)
  }
  if (liveIds.size === 0) return kind === 'queue' ? checkGroups(client, owner) : undefined
  const liveId = liveIds.get(name) ?? null
  const point = await choosePoint(reader, { ...query, topic: name }, liveId)
  const isNew = liveId !== null && topicIdIn(point, name) !== liveId
  const live = await ownerOfTopic(client, name)
  const isOwned = live?.kind === kind && live.name === name
  const removal = isOwned
    ? `${kind} delete ${name}`
    : `topic delete ${[...liveIds.keys()].join(' ')}`
  const found =
    !isOwned || !live.isWhole
      ? `there are topics with its names (${[...liveIds.keys()].join(', ')})`
      : isNew
        ? `it was deleted after ${isoTime(point.timeMs)}, and a program or a restore has created it again`
        : 'it exists'
  const why = `${found}, and a restore never overwrites. To give up what is there now, stop its programs, run 'highwater ${removal}', and then this command${isNew ? ` with --point ${point.id}` : ''}`
  throw new TopicRestoreError('TOPIC_EXISTS', owner, why)
}

/** Only a share group without members takes new offsets. */
async function checkGroups(client: ClusterClient, owner: OwnerName): Promise<void> {
  const found = await withRestoreRetries(client, () => findGroup(client, owner.name))
  if (found === null || (found.kind === 'share' && found.members.length === 0)) return
  const why =
    found.kind === 'share'
      ? 'it has workers. Close them first. A killed worker stays a group member for up to 45 s'
      : `its group exists as a ${found.kind} group. Run 'highwater group delete ${owner.name}' first`
  throw new TopicRestoreError('GROUP_IN_USE', owner, why)
}
