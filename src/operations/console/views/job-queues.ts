/**
 * The views of job queues (`highwater/queue`): their counts, rates and workers. These views reveal
 * no job.
 */
import * as v from 'valibot'
import { slices } from '#foundation/base'
import { DELAYED_SUFFIX, nullOnError } from '#client'
import type { ClusterClient } from '#client'
import { findGroup, listGroups, unreadRecords } from '#client/admin'
import type { GroupMember, GroupRef, PartitionLag } from '#client/admin'
import {
  checkQueueExists,
  countDeadLetters,
  layoutOf,
  findQueueNames,
  readProgress,
  topicsOf,
} from '#libraries/queue'
import type { QueueLayout, QueueAdmin } from '#libraries/queue'
import type { JobQueueRow, QueueWorker, StalledGroups, Views } from '../contract/index.ts'
import type { Cluster } from '../core/cluster.ts'
import { inOrder, listQuery, matches, topicName } from '../core/endpoint.ts'
import type { Context, Endpoint } from '../core/endpoint.ts'
import { ownersOf } from '../core/owners.ts'
import { servicesIn } from '../core/service.ts'
import { queueFacts } from './queue.ts'

/** The overview is often left open, so its cost must not grow with the number of queues. */
const COUNTED_MAX = 50
/** A connection answers in order. With all queues at once, the last requests would time out. */
const QUEUES_AT_ONCE = 5

type OnMissing = (error: Error) => void

const BY_COLUMN = {
  queue: (it: JobQueueRow) => it.queue,
  waiting: (it: JobQueueRow) => it.waiting,
  delayed: (it: JobQueueRow) => it.delayed,
  dead: (it: JobQueueRow) => it.dead,
  incoming: (it: JobQueueRow) => it.rates?.incoming,
  finished: (it: JobQueueRow) => it.rates?.finished,
}

/** Counting takes several requests for each queue. So the list is cut by name, and sorted after that. */
export const jobQueues: Endpoint<Views['jobQueues']> = {
  query: v.object(listQuery),
  everyMs: 2_000,
  async run(context, { search, limit, order }) {
    const found = (await queueNames(context.cluster)).filter((name) => matches(name, search))
    const names = inOrder(found, order === '-queue' ? order : 'queue', { queue: String })
    const unlisted: Error[] = []
    const groups = await listGroups(context.client, (error) => unlisted.push(error))
    const states = new Map(
      groups.filter(({ kind }) => kind === 'share').map((it) => [it.group, it.state]),
    )
    const rowOf = async (name: string): Promise<JobQueueRow> => {
      const state = states.get(name) ?? (unlisted.length > 0 ? null : 'Empty')
      const members = state === 'Empty' ? [] : await nullOnError(membersOf(context, name), () => {})
      const { row } = await countQueue(context, layoutOf(name), members)
      return { ...row, hasWorkers: state === null ? null : state !== 'Empty' }
    }
    const rows: JobQueueRow[] = []
    for (const some of slices(names.slice(0, limit), QUEUES_AT_ONCE)) {
      context.signal.throwIfAborted()
      rows.push(...(await Promise.all(some.map(rowOf))))
    }
    rows.sort((a, b) => urgencyOf(b) - urgencyOf(a))
    return { rows: inOrder(rows, order, BY_COLUMN), total: names.length }
  },
}

function urgencyOf({ waiting, dead, isPaused, hasWorkers, service }: JobQueueRow): number {
  if (service.offline + service.endUnknown + service.readOnly > 0) return 4
  if (waiting && hasWorkers === false && !isPaused) return 3
  return dead ? 2 : Number(isPaused)
}

export const jobQueue: Endpoint<Views['jobQueue']> = {
  query: v.object({ queue: topicName }),
  everyMs: 1_000,
  async run(context, { queue }) {
    const { cluster, client } = context
    const layout = layoutOf(queue)
    await checkQueueExists(client, layout)
    const unknown = new Set<string>()
    const onMissing: OnMissing = ({ message }) => void unknown.add(message)
    const members = await nullOnError(membersOf(context, queue), onMissing)
    const { row, partitions } = await countQueue(context, layout, members)
    const [working, letters, topics] = await Promise.all([
      members && nullOnError(workersOf(context, queue, members, partitions), onMissing),
      nullOnError(countDeadLetters(client, layout), onMissing),
      cluster.topics.get(),
    ])
    return {
      ...row,
      hasWorkers: working && working.workers.length > 0,
      ...(working ?? { workers: null, running: null }),
      // A dialog shows this count, and takes out the letters below these ends.
      dead: letters?.count ?? null,
      letterEnds: letters?.ends ?? null,
      topics: topicsOf(layout).filter((name) => topics.some(({ topic }) => topic === name)),
      unknown: [...new Set([...row.unknown, ...unknown])],
    }
  },
}

async function membersOf({ client }: Context, queue: string): Promise<readonly GroupMember[]> {
  const group = await findGroup(client, queue)
  return group?.kind === 'share' ? group.members : []
}

/** `partitions` are those that the workers read. They and the members are null if they are unknown. */
function countQueue(
  { cluster, client }: Context,
  layout: QueueLayout,
  members: readonly GroupMember[] | null,
): Promise<{ row: Omit<JobQueueRow, 'hasWorkers'>; partitions: readonly PartitionLag[] | null }> {
  return cluster.queues.use(layout, async ({ admin, shared, meter }) => {
    const unknown = new Set<string>()
    const onMissing: OnMissing = ({ message }) => void unknown.add(message)
    const subscribed = [...new Set(members?.flatMap(({ topics }) => topics))]
    const [status, progress, serviceOf] = await Promise.all([
      admin.status(onMissing),
      nullOnError(readProgress(client, shared, subscribed), onMissing),
      servicesIn(cluster),
    ])
    const partitions = progress?.partitions ?? null
    const external = partitions?.filter(({ topic }) => topic !== layout.name) ?? []
    const sources = Array.from(
      Map.groupBy(external, ({ topic }) => topic),
      ([topic, lags]) => ({ topic, waiting: unreadRecords(lags) }),
    )
    const row = {
      queue: layout.name,
      ...status,
      waiting: status.waiting === null ? null : status.waiting + (progress?.unbegun ?? 0),
      hasBegun: subscribed.length > 0 || (partitions?.some((it) => it.committed !== null) ?? null),
      sources,
      service: serviceOf([...topicsOf(layout), ...sources.map(({ topic }) => topic)]),
      rates: progress && meter.add(client.nowMs(), progress),
      unknown: [...unknown],
    }
    return { row, partitions }
  })
}

/**
 * A worker is one member for the queue's topic, and with the option `topic` a second one for that.
 * Only their host and client id tell which belong together.
 */
async function workersOf(
  { cluster, client }: Context,
  queue: string,
  members: readonly GroupMember[],
  partitions: readonly PartitionLag[] | null,
): Promise<{ workers: QueueWorker[]; running: number | null }> {
  if (members.length === 0) return { workers: [], running: 0 }
  const facts = partitions && (await queueFacts(cluster, client, queue, partitions))
  const runningIn = (some: readonly GroupMember[]): number | null => {
    const counts = some.map(({ memberId }) => facts?.inFlightWith(memberId) ?? null)
    return counts.every((it) => it !== null) ? counts.reduce((sum, it) => sum + it, 0) : null
  }
  const rowOf = ({ memberId, host }: GroupMember, running: number | null): QueueWorker => {
    return { memberId, host, running }
  }
  const byOrigin = Map.groupBy(members, ({ host, clientId }) => `${host} ${clientId}`)
  const workers = [...byOrigin.values()].flatMap((alike) => {
    const first = alike.filter(({ topics }) => topics.includes(queue))
    const second = alike.filter(({ topics }) => !topics.includes(queue))
    if (first.length === 1) return first.map((it) => rowOf(it, runningIn(alike)))
    if (first.length === 0) return second.map((it) => rowOf(it, runningIn([it])))
    const isKnown = runningIn(second) === 0
    return first.map((it) => rowOf(it, isKnown ? runningIn([it]) : null))
  })
  return { workers, running: runningIn(members) }
}

/** Throws KafkaError if the queue does not exist. */
export async function withQueueAdmin<T>(
  { cluster, client }: Context,
  queue: string,
  work: (admin: QueueAdmin) => Promise<T>,
): Promise<T> {
  const layout = layoutOf(queue)
  await checkQueueExists(client, layout)
  return cluster.queues.use(layout, ({ admin }) => work(admin))
}

/** The most letters first. */
export async function queuesWithLetters(
  cluster: Cluster,
  client: ClusterClient,
  onMissing: OnMissing,
): Promise<StalledGroups['deadLetters']> {
  const names = await queueNames(cluster)
  if (names.length > COUNTED_MAX)
    onMissing(new Error(`The dead letters of only ${COUNTED_MAX} job queues are counted here`))
  const counts = names.slice(0, COUNTED_MAX).map(async (queue) => {
    const letters = await nullOnError(countDeadLetters(client, layoutOf(queue)), onMissing)
    return { queue, count: letters?.count ?? 0 }
  })
  const all = await Promise.all(counts)
  return all.filter(({ count }) => count > 0).sort((a, b) => b.count - a.count)
}

/** The queue whose jobs this group runs or delays. Null for any other group. */
export async function jobQueueOf(
  cluster: Cluster,
  { group, kind }: GroupRef,
): Promise<string | null> {
  const isDelaying = kind !== 'share' && group.endsWith(DELAYED_SUFFIX)
  if (kind !== 'share' && !isDelaying) return null
  const name = isDelaying ? group.slice(0, -DELAYED_SUFFIX.length) : group
  return (await queueNames(cluster)).includes(name) ? name : null
}

async function queueNames(cluster: Cluster): Promise<string[]> {
  const queues = (await ownersOf(cluster)).filter(({ kind }) => kind === 'queue')
  return findQueueNames(queues.flatMap(({ topics }) => topics.map(({ topic }) => topic)))
}
