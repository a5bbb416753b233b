/**
 * Plans what happens to the readers of a restored topic: share groups, and the named readers of a
 * replicated log.
 */
import { readRecords, wholeBatches } from '#kafka/records'
import { inStoredOrder } from '#storage/archive'
import type { ClusterClient } from '#client'
import { findGroup } from '#client/admin'
import type { OwnerName } from '#client/admin'
import { readersIn } from '#libraries/replicated-log/inspect'
import type { ReaderStatus } from '#libraries/state-machine'
import { logNameOf } from '../names.ts'
import { topicIdIn } from './choose.ts'
import { TopicRestoreError } from './error.ts'
import { withRestoreRetries } from './retries.ts'
import { isNotAllowed, lostPlaceWarning, NOT_ALLOWED, placesIn } from './share-group.ts'
import type { ArchivedShares, SharePlaces } from './share-group.ts'

interface Wish {
  readonly topic: string
  readonly as: string
  readonly owners?: readonly OwnerName[]
}

/**
 * The share groups that get their places in the topic back, and a warning for each other one. Rejects
 * with GROUP_IN_USE if the topic is a log, and a queue on it has workers.
 */
export async function planShareGroups(
  client: ClusterClient,
  archived: ArchivedShares,
  wish: Wish,
): Promise<{ shareGroups: SharePlaces[]; warnings: string[] }> {
  const topicId = topicIdIn(archived.point, wish.topic)
  const shares = archived.shares.filter(({ key }) => key.topicId === topicId)
  const shareGroups: SharePlaces[] = []
  const warnings: string[] = []
  for (const [group, states] of Map.groupBy(shares, ({ key }) => key.groupId)) {
    const own = { group, places: await placesIn(archived, wish.topic, states) }
    const obstacle = await findObstacle(client, group, wish)
    if (obstacle === null) shareGroups.push(own)
    else warnings.push(lostPlaceWarning(own, wish.as, obstacle))
  }
  return { shareGroups, warnings }
}

/** Why the group cannot get its place back; null if it can. */
async function findObstacle(
  client: ClusterClient,
  group: string,
  { topic, as, owners = [] }: Wish,
): Promise<string | null> {
  if (owners.some(({ kind, name }) => kind === 'queue' && name === group)) return null
  if (as !== topic) return 'the topic has a new name'
  const log = owners.find(({ kind, name }) => kind === 'log' && name === topic)
  try {
    const found = await withRestoreRetries(client, () => findGroup(client, group))
    // A log comes back with the queue's reader, so it expects even a deleted queue.
    if (found === null) return log ? null : 'the group does not exist'
    if (found.kind !== 'share') return `it is a ${found.kind} group now`
    if (found.members.length === 0) return null
  } catch (error) {
    if (isNotAllowed(error)) return NOT_ALLOWED
    throw error
  }
  if (log === undefined) return 'it has members'
  const why = `queue '${group}' reads it, and has workers, which would run finished jobs again. Close them, and run this command again. A killed worker stays a group member for up to 45 s`
  throw new TopicRestoreError('GROUP_IN_USE', log, why)
}

/** Empty unless the topic is the `NAME.meta` of a log among the owners. */
export async function namedReadersIn(
  { point, reader }: ArchivedShares,
  { topic: meta, owners = [] }: Wish,
): Promise<ReaderStatus[]> {
  const logOf = (topic: string, partition: number): string =>
    logNameOf({ topic, topicId: topicIdIn(point, topic) ?? '', partition })
  const owner = owners.find(({ kind, name }) => kind === 'log' && `${name}.meta` === meta)
  const bounds = owner && point.logs.get(logOf(owner.name, 0))
  if (bounds === undefined) return []
  return readersIn(async function* (partition) {
    const logs = [logOf(meta, partition)].filter((it) => point.logs.has(it))
    for await (const { bytes } of reader.read(inStoredOrder(point, logs)))
      for (const header of wholeBatches(bytes)) yield* readRecords(bytes, header)
  }, bounds)
}
