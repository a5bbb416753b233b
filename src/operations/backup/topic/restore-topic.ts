/**
 * Brings topics back from an archive into a running cluster, as a client. For each topic:
 *
 * 1. Create it with a mark that names the point (`kafka/metadata/restore-mark.ts`). Clients do not see it.
 * 2. Append the archived batches, end the open transactions, and set the log starts.
 * 3. Give the groups their offsets back. A queue that is restored whole also gets its group's settings.
 * 4. Remove the mark, once all topics have finished step 3. The topics of a queue's shared state
 *    lose their marks first, and the shared state is told the new ids of the queue's topics.
 *
 * The mark is all the state that a restore has, and each step can be repeated. So an interrupted
 * restore goes on when it is run again, and two restores of the same point do not conflict.
 */
import { isoTime, present } from '#foundation/base'
import { COORDINATOR_TOPICS, formatRestoreMark } from '#kafka/metadata'
import type { RestoreMark } from '#kafka/metadata'
import { withStandIns } from '#storage/archive'
import type { ArchiveReader, LogExtent, Point } from '#storage/archive'
import type { ClusterClient } from '#client'
import {
  checkGroupPermission,
  checkClusterPermissions,
  checkMayCreateTopics,
  checkTopicPermissions,
} from '#client/admin'
import type { OwnerName } from '#client/admin'
import type { ReaderStatus } from '#libraries/state-machine'
import { damageWarnings, findDamage, missingRanges } from '../damage.ts'
import type { DamageOptions, MissingRange } from '../damage.ts'
import { decodeMetadataFile } from '../metadata-file.ts'
import { METADATA_FILE } from '../names.ts'
import { chooseCommonPoint, choosePoint, findNamesake, sequelOf, topicIdIn } from './choose.ts'
import type { Sequel, PointQuery } from './choose.ts'
import { readCommitting, readOffsets, readShares } from './coordinator-state.ts'
import { copyTopic } from './copy.ts'
import { TopicRestoreError } from './error.ts'
import { restoreOffsets } from './group-offsets.ts'
import { stateTopicsOf, tellNewIds } from './hand-over-queue.ts'
import { checkNoPartOfQueue, checkOwnerIsGone, topicsOfOwner } from './owners.ts'
import { planTopic, pointIdOf, withHoles } from './plan.ts'
import type { TopicPlan } from './plan.ts'
import { namedReadersIn, planShareGroups } from './readers.ts'
import { withRestoreRetries } from './retries.ts'
import { checkShareGroupPermissions, restorePlaces, restoreShareGroup } from './share-group.ts'
import type { ArchivedShares, SharePlaces } from './share-group.ts'
import { checkBrokers, create, discard, handOver, describeTarget } from './target.ts'
import type { Target } from './target.ts'

const NO_RETENTION = ['retention.ms', 'retention.bytes'].map((name) => ({ name, value: '-1' }))

export interface RestoreTopicOptions extends PointQuery, DamageOptions {
  /** Logs and queues that come back whole, beside the topics. Not with `as`. */
  readonly owners?: readonly OwnerName[]
  /** The name that the topic gets. Default: its old one. */
  readonly as?: string | undefined
  /** Leaves the topic with `retention.ms` and `retention.bytes` at -1. */
  readonly suspendRetention?: boolean | undefined
  /** Checks all that can be checked, and changes nothing. */
  readonly dryRun?: boolean | undefined
  /** Called for each topic, before its first batch is sent. */
  readonly onStart?: (start: RestoreStart) => void | Promise<void>
  readonly onProgress?: (doneBytes: number, totalBytes: number) => void
  readonly onWarning?: (message: string) => void
}

export interface RestoreStart {
  readonly name: string
  readonly plan: TopicPlan
  readonly replicationFactor: number
  readonly sequel: Sequel
  /** Those that had offsets in the topic. */
  readonly groups: readonly string[]
  /** Those of `groups` that are share groups, such as a queue's. */
  readonly shareGroups: readonly SharePlaces[]
  /** A log's named readers, in its topic `NAME.meta`. */
  readonly readers: readonly ReaderStatus[]
  /** An earlier run has created the topic. */
  readonly isResumed: boolean
}

export interface RestoredTopic extends RestoreStart {
  /** One for each partition of each transaction that was open at the point. 0 in a dry run. */
  readonly markerCount: number
  /** What `skipDamaged` leaves out of the topic, and of the coordinators' logs that were consulted. */
  readonly missing: readonly MissingRange[]
  readonly damagedPacks: readonly string[]
}

/** {@link restoreTopics} for one topic. */
export async function restoreTopic(
  client: ClusterClient,
  reader: ArchiveReader,
  options: RestoreTopicOptions,
): Promise<RestoredTopic> {
  const [restored] = await restoreTopics(client, reader, [options.topic], options)
  return present(restored, 'Each topic has a result')
}

/**
 * Restores all topics from one point, and shows them to clients together. Rejects with
 * TopicRestoreError, the client's errors, ArchiveError or ObjectStoreError.
 *
 * @param topics different names; only one if the options have `as`
 */
export async function restoreTopics(
  client: ClusterClient,
  reader: ArchiveReader,
  topics: readonly string[],
  options: Omit<RestoreTopicOptions, 'topic'>,
): Promise<RestoredTopic[]> {
  const { onWarning = () => {}, dryRun = false, suspendRetention, owners = [] } = options
  const queues = owners.filter(({ kind }) => kind === 'queue').map(({ name }) => name)
  const wishesAt = (point?: Point): Options[] =>
    Array.from(
      new Set([...topics, ...owners.flatMap((it) => topicsOfOwner(it, point))]),
      (topic) => ({ ...options, topic, as: options.as ?? topic, onWarning, queues }),
    )
  const wishes = wishesAt()
  for (const { topic, as: name } of wishes) {
    const internal = [topic, name].find((it) => COORDINATOR_TOPICS.includes(it))
    if (internal === undefined) continue
    const why = `${internal} belongs to the coordinators, and comes back only with the whole cluster`
    throw new TopicRestoreError('INTERNAL_TOPIC', topic, why)
  }
  // A cluster that is not there at all is reported at once.
  await client.metadata([])
  await checkBrokers(client, present(wishes[0], 'There is a topic').topic)
  await using _hold = await reader.hold(onWarning)
  for (const owner of owners) await checkOwnerIsGone(client, reader, owner, options)
  const point = wishes.length > 1 ? await findCommonPoint(client, reader, wishes) : undefined
  const pointId = point?.id ?? options.pointId
  if (!dryRun)
    await checkPermissions(
      client,
      wishesAt(point).map((it) => it.as),
    )
  const sources: Source[] = []
  for (const wish of wishesAt(point))
    sources.push(await readSource(client, reader, { ...wish, pointId }))
  if (!dryRun) for (const source of sources) await checkPermissionsOnGroups(client, source)
  const restored: RestoredTopic[] = []
  const ofQueues = new Map<string, ArchivedShares>()
  for (const source of sources) {
    const { topic } = source.options
    restored.push(await fill(client, reader, source))
    if (queues.includes(topic)) ofQueues.set(topic, source.archived)
  }
  const names = restored.map(({ name }) => name)
  for (const [queue, archived] of ofQueues)
    await restoreShareGroup(client, queue, archived, { restored: names, dryRun, onWarning })
  if (dryRun) return restored
  const changes = suspendRetention ? NO_RETENTION : []
  const marked = new Set(names)
  for (const [queue, { point }] of ofQueues) {
    const states = stateTopicsOf(queue, point)
    if (states.length === 0) continue
    await handOver(client, states, changes)
    await tellNewIds(client, queue, point)
    for (const topic of states) marked.delete(topic)
  }
  await handOver(client, [...marked], changes)
  return restored
}

type Options = RestoreTopicOptions & {
  readonly as: string
  /** Those among `owners`. Each has a share group of its name. */
  readonly queues: readonly string[]
  readonly onWarning: (message: string) => void
}

/** Without these, the restore would stop when it has created topics that no client can use. */
function checkPermissions(client: ClusterClient, names: readonly string[]): Promise<void> {
  return withRestoreRetries(client, async () => {
    await checkClusterPermissions(client, 'restore', ['ALTER'])
    await checkTopicPermissions(client, 'restore', names, [
      'WRITE',
      'DESCRIBE_CONFIGS',
      'ALTER_CONFIGS',
    ])
    await checkMayCreateTopics(client, 'restore', names)
  })
}

/** The same for the groups, which only the backup can name. */
function checkPermissionsOnGroups(
  client: ClusterClient,
  { options, offsets, archived }: Source,
): Promise<void> {
  const { topic, as: name, queues } = options
  return withRestoreRetries(client, async () => {
    if (offsets.size > 0) await checkTopicPermissions(client, 'restore', [name], ['READ'])
    for (const group of offsets.keys()) await checkGroupPermission(client, 'restore', group, 'READ')
    if (!queues.includes(topic)) return
    await checkShareGroupPermissions(client, topic, archived)
    const states = stateTopicsOf(topic, archived.point)
    if (states.length > 0) await checkTopicPermissions(client, 'restore', states, ['READ'])
  })
}

type Source = Awaited<ReturnType<typeof readSource>>

/** What the backup has of one topic. It changes nothing. */
async function readSource(client: ClusterClient, reader: ArchiveReader, options: Options) {
  const { topic, as: name } = options
  const earlier = await describeTarget(client, name)
  const point = withStandIns(await findPoint(client, reader, options, earlier))
  if (name === topic) checkNoPartOfQueue(point, topic, options.queues)
  const metadata = await reader.readFile(point, METADATA_FILE)
  if (metadata === null) {
    throw new TopicRestoreError('NOT_IN_BACKUP', topic, `point ${point.id} has no metadata`)
  }
  const image = decodeMetadataFile(metadata)
  const whole = planTopic(point, image, topic)
  const damage = await findDamage(reader, point, logsFor(point, topic), options)
  const plan = withHoles(whole, damage)
  const states = { read: (extents: readonly LogExtent[]) => damage.salvage.read(reader, extents) }
  const committing = await readCommitting(states, point)
  const offsets = await readOffsets(states, plan, committing)
  const archived = { point, image, shares: await readShares(states, point), reader: states }
  return { options, earlier, point, plan, damage, committing, offsets, archived }
}

/** Leaves the topic complete, and still marked. */
async function fill(
  client: ClusterClient,
  reader: ArchiveReader,
  { options, earlier, point, plan, damage, committing, offsets, archived }: Source,
): Promise<RestoredTopic> {
  const { topic, as: name, dryRun = false, onProgress = () => {} } = options
  const { salvage, packs: damagedPacks } = damage
  const { shareGroups, warnings: lostPlaces } = await planShareGroups(client, archived, options)
  const readers = await namedReadersIn(archived, options)
  const sequel = await sequelOf(reader, point, topic)

  const existing = earlier === null ? null : await unlessOutdated(client, plan, options)
  const target = existing ?? (await create(client, name, plan, dryRun))
  if (target.mark === null) throw alreadyExists(options, point, target)
  const isSame = formatRestoreMark(target.mark) === formatRestoreMark(plan.mark)
  if (!isSame && !(dryRun && isOutdated(target.mark, plan, options)))
    throw otherRestore(options, target.mark)
  const { topicId, replicationFactor } = target
  const groups = [...offsets.keys(), ...shareGroups.map(({ group }) => group)].sort()
  const start = {
    name,
    plan,
    replicationFactor,
    sequel,
    groups,
    shareGroups,
    readers,
    isResumed: existing !== null && isSame,
  }
  await options.onStart?.(start)
  const isCompacted = target.settings.get('cleanup.policy')?.includes('compact') === true
  const warnings = [
    ...warningsOf(plan, target),
    ...damageWarnings(damage, () => isCompacted),
    ...lostPlaces,
  ]
  for (const warning of warnings) options.onWarning(warning)
  if (dryRun) return { ...start, markerCount: 0, missing: missingRanges(damage), damagedPacks }

  const markerCount = await copyTopic(client, reader, {
    plan,
    salvage,
    name,
    topicId,
    committing,
    onProgress,
  })
  for (const [group, own] of offsets) await restoreOffsets(client, group, name, own)
  for (const share of shareGroups.filter(({ group }) => !options.queues.includes(group)))
    await restorePlaces(client, share, name, options.onWarning)
  return { ...start, markerCount, missing: missingRanges(damage), damagedPacks }
}

/** All that the restore of a topic reads. */
function logsFor({ logs }: Point, topic: string): string[] {
  const topics = [topic, ...COORDINATOR_TOPICS]
  return [...logs.keys()].filter((log) => topics.some((it) => log.startsWith(`${it}/`)))
}

/** The topic that has the wanted name now. One that {@link isOutdated} is deleted instead. */
async function unlessOutdated(
  client: ClusterClient,
  plan: TopicPlan,
  options: Options,
): Promise<Target | null> {
  const found = await describeTarget(client, options.as)
  if (!found?.mark || options.dryRun || !isOutdated(found.mark, plan, options)) return found
  await discard(client, options.as, found)
  return null
}

/** Whether the mark is of a run of this restore that knew of other damage, or of none. */
function isOutdated(mark: RestoreMark, plan: TopicPlan, { skipDamaged }: Options): boolean {
  const isOfPoint = mark.topic === plan.mark.topic && pointIdOf(mark) === plan.point.id
  return Boolean(skipDamaged) && isOfPoint && mark.pointId !== plan.mark.pointId
}

/** @param existing the topic that has the wanted name now */
async function findPoint(
  client: ClusterClient,
  reader: ArchiveReader,
  options: Options,
  existing: Target | null,
): Promise<Point> {
  const { topic, as: name, timeMs, pointId } = options
  const isOpen = timeMs === undefined && pointId === undefined
  const mark = existing?.mark ?? null
  if (mark !== null && isOpen) {
    const isKept = (await reader.points()).some(({ id }) => id === pointIdOf(mark))
    if (mark.topic !== topic || !isKept) throw otherRestore(options, mark, isKept)
    return reader.load(pointIdOf(mark))
  }
  const live = name === topic ? existing : await describeTarget(client, topic)
  const point = await choosePoint(reader, options, live?.topicId ?? null)
  if (existing?.mark === null) throw alreadyExists(options, point, existing)
  if (isOpen) await warnOfNamesake(reader, point, options)
  return point
}

/** Refuses a name that is taken, or in no point, before any topic is created. */
async function findCommonPoint(
  client: ClusterClient,
  reader: ArchiveReader,
  wishes: readonly Options[],
): Promise<Point> {
  const query = present(wishes[0], 'There is a topic')
  const isOpen = query.timeMs === undefined && query.pointId === undefined
  const marks = new Map<Options, RestoreMark>()
  let { pointId } = query
  for (const wish of wishes) {
    const existing = await describeTarget(client, wish.topic)
    if (existing === null) continue
    // This refuses a topic without a mark.
    const point = await findPoint(client, reader, wish, existing)
    if (isOpen) pointId ??= point.id
    marks.set(wish, present(existing.mark, 'It is being restored'))
  }
  const topics = wishes.map(({ topic }) => topic)
  const { owners = [] } = query
  let point = await chooseCommonPoint(reader, topics, { ...query, pointId })
  // Somebody may have deleted one topic of a queue's shared state before the others.
  const all = [...topics, ...owners.flatMap((it) => topicsOfOwner(it, point))]
  const lacking = all.filter((topic) => topicIdIn(point, topic) === null)
  if (lacking.length > 0)
    point = await chooseCommonPoint(reader, [...topics, ...lacking], { ...query, pointId })
  for (const [wish, mark] of marks) if (pointIdOf(mark) !== point.id) throw otherRestore(wish, mark)
  // An owner's first topic speaks for the others, whose last points may lack it.
  const others = owners.flatMap((it) => topicsOfOwner(it).slice(1))
  const named = wishes.filter(({ topic }) => !others.includes(topic))
  if (isOpen && marks.size === 0) for (const it of named) await warnOfNamesake(reader, point, it)
  return point
}

async function warnOfNamesake(
  reader: ArchiveReader,
  point: Point,
  { topic, onWarning }: Options,
): Promise<void> {
  const namesake = await findNamesake(reader, point, topic)
  if (namesake === null) return
  onWarning(
    `An earlier topic '${topic}' was deleted after ${isoTime(namesake.timeMs)}. If you want that one, add --point ${namesake.id}`,
  )
}

function warningsOf(plan: TopicPlan, { replicationFactor }: Target): string[] {
  const warnings = [...plan.warnings]
  if (replicationFactor < plan.replicationFactor) {
    warnings.push(
      `The topic had ${plan.replicationFactor} replicas. It gets ${replicationFactor}, because the cluster has no more brokers.`,
    )
  }
  return warnings
}

function alreadyExists({ topic, as: name }: Options, point: Point, target: Target): Error {
  const isNamesake = name === topic && topicIdIn(point, topic) !== target.topicId
  const why = isNamesake
    ? `a new topic has its name, and a restore never overwrites. A client may have created that one by using it. Either add --as NEW_NAME, or stop the clients, delete the new topic, and run this again with --point ${point.id}`
    : `topic '${name}' exists, and a restore never overwrites. Choose a new name with --as`
  return new TopicRestoreError('TOPIC_EXISTS', topic, why)
}

function otherRestore({ topic, as: name }: Options, mark: RestoreMark, isKept = true): Error {
  const pointId = pointIdOf(mark)
  const skip = pointId === mark.pointId ? '' : ' --skip-damaged'
  const finish = isKept
    ? `. Finish that with --topic ${mark.topic} --as ${name} --point ${pointId}${skip}, or delete`
    : ', which this backup does not have. Delete'
  const why = `'${name}' is being restored from point ${pointId}${finish} topic '${name}' to begin anew`
  return new TopicRestoreError('OTHER_RESTORE', topic, why)
}
