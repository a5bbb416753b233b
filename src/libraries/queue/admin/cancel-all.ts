/**
 * Cancels all waiting and delayed jobs. One commit to the shared state decides the cancellation, by
 * storing a mark at the end of each partition (state/emptying.ts). The cleanup is in
 * clear-marked.ts, and workers finish it if the caller does not.
 */
import { partitionName, present } from '#foundation/base'
import { KafkaError, withRetries } from '#client'
import type { ClusterClient } from '#client'
import { checkTopicPermissions } from '#client/admin'
import { QueueError } from '../errors.ts'
import { lastMarksOf } from '../state/emptying.ts'
import { findMembers } from '../state/members.ts'
import type { SharedState } from '../state/shared-state.ts'
import { positionOf } from '../state/stored.ts'
import type { Mark } from '../state/stored.ts'
import { findBacklogs } from '../storage/backlog.ts'
import type { JobState, RecordCount } from '../storage/backlog.ts'
import { readEnds } from '../storage/marked-ends.ts'
import { awaitWorkerRegistration, findUnacquiredRanges } from './cancel.ts'
import { deleteMarkedRecords, settleMarkedJobs } from './clear-marked.ts'
import { countJobs } from './counts.ts'
import { sizeOf } from './jobs-without-rows.ts'

/** Returns how many jobs it has found. Throws QueueError and the client's errors. */
export async function cancelAll(client: ClusterClient, shared: SharedState): Promise<number> {
  const { name, delayed } = shared.layout
  await checkMayCancelAll(client, shared)
  await shared.needRows(actionOn(name))
  if (!shared.current?.checksAllJobs) await shared.commit('checkAllJobs', undefined)
  await awaitWorkerRegistration(client, shared, actionOn(name))
  await refuseOtherClients(client, shared)
  const count = await withRetries(client, () => countUnstarted(client, shared))
  const marks = await withRetries(client, () => planMarks(client, shared))
  await shared.commit('advance', { checksAllJobs: true, positions: marks.map(positionOf.mark) })
  await withRetries(client, () => settleMarkedJobs(client, shared))
  try {
    await checkTopicPermissions(client, 'delete its records', [name, delayed], ['DELETE'])
    await deleteMarkedRecords(client, shared)
  } catch (error) {
    // The jobs are cancelled, and a worker deletes their records.
    if (!(error instanceof KafkaError)) throw error
  }
  return count
}

/** The checks that come before any change. Throws QueueError and the client's errors. */
export async function checkMayCancelAll(client: ClusterClient, shared: SharedState): Promise<void> {
  const { name, delayed } = shared.layout
  await checkTopicPermissions(client, actionOn(name), [name, delayed], ['READ'])
  await refuseOtherClients(client, shared)
}

/** Without the running jobs. Refresh the state first. Throws QueueError and the client's errors. */
export async function countUnstarted(client: ClusterClient, shared: SharedState): Promise<number> {
  const countRecords = async (list: JobState): Promise<RecordCount> => {
    const ranges = await findUnacquiredRanges(client, shared, list, false)
    return { count: sizeOf(ranges), ends: new Map(ranges.map((it) => [it.partition, it.to])) }
  }
  const records = { delayed: await countRecords('delayed'), waiting: await countRecords('waiting') }
  const { waiting, delayed } = await countJobs(client, shared, await shared.summary(), records)
  return (waiting ?? 0) + (delayed ?? 0)
}

async function refuseOtherClients(client: ClusterClient, { layout }: SharedState): Promise<void> {
  const hosts = new Set((await findMembers(client, layout)).others.map(({ host }) => host))
  if (hosts.size === 0) return
  const message = `Cannot ${actionOn(layout.name)}: its group has members that are no workers of this release, at ${[...hosts].join(', ')}. They would run the jobs, so replace or stop them first. A killed worker stays a group member for up to 45 s`
  throw new QueueError('REFUSED', message)
}

async function planMarks(client: ClusterClient, shared: SharedState): Promise<Mark[]> {
  const backlogs = [
    ...(await findBacklogs(client, shared.layout, 'delayed')),
    ...(await findBacklogs(client, shared.layout, 'waiting')),
  ]
  const ends = await readEnds(client, backlogs)
  await shared.refresh()
  const state = shared.loaded
  const earlier = lastMarksOf(state)
  const number = Math.max(0, ...earlier.map((it) => it.number)) + 1
  return backlogs.flatMap((backlog) => {
    const partition = partitionName(backlog.topicUuid, backlog.partition)
    const { offset: end, leaderEpoch } = present(
      ends.get(partitionName(backlog)),
      'Each partition has an answer',
    )
    const last = earlier.find((it) => it.partition === partition)
    if (end === 0 || (last?.leaderEpoch === leaderEpoch && last.end >= end)) return []
    const { end: from = 0, leaderEpoch: fromEpoch = -1 } =
      state.positions.lastAcquired(partition) ?? {}
    return { number, partition, leaderEpoch, from, fromEpoch, end }
  })
}

function actionOn(name: string): string {
  return `cancel all jobs of queue '${name}'`
}
