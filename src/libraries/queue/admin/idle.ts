/** Checks whether a queue is idle: no job waits, runs or is due. */
import type { ClusterClient } from '#client'
import { unreadRecords } from '#client/admin'
import { listStartAndEndOffsets, partitionsOf } from '#client/offsets'
import { findMembers } from '../state/members.ts'
import { isDue } from '../state/scheduler.ts'
import type { SharedState } from '../state/shared-state.ts'
import { backlogLag } from '../storage/backlog.ts'
import type { QueueAdmin } from './queue-admin.ts'

interface IdleCheck {
  /** Delayed jobs count if they are due by then. */
  readonly dueMs: number
  /** Likewise for schedules. */
  readonly scheduledMs: number
  readonly topic: string | undefined
  /** True if the caller has a worker, which may not have joined its group yet. */
  readonly hasWorker: boolean
}

/** True if no job waits, runs, or is due. Throws QueueError and the client's errors. */
export async function isIdle(
  client: ClusterClient,
  shared: SharedState,
  admin: QueueAdmin,
  { dueMs, scheduledMs, topic, hasWorker }: IdleCheck,
): Promise<boolean> {
  const { layout } = shared
  const partitions = await partitionsOf(client, [layout.name, layout.delayed], null)
  const countWritten = async (): Promise<number> => {
    const offsets = await listStartAndEndOffsets(client, partitions)
    return [...offsets.values()].reduce((sum, { end }) => sum + end, 0)
  }
  const writtenCount = await countWritten()
  // A lag includes the records that were deleted unread.
  const lags = await backlogLag(client, layout, 'waiting', topic)
  if (unreadRecords(lags.filter(({ start, end }) => start !== end)) > 0) return false
  for await (const { job } of admin.jobs('delayed')) if (job.dueMs <= dueMs) return false
  // The listing has refreshed the state, so a run that has just ended blocks its schedule no more.
  const state = shared.current
  const hasDueSchedule =
    state?.isPaused === false &&
    [...state.schedules.values()].some((it) => isDue(state, it, scheduledMs))
  if (hasDueSchedule && (hasWorker || (await findMembers(client, layout)).workers.length > 0))
    return false
  // A job that has gone from one topic to the other meanwhile was seen in neither.
  return (await countWritten()) === writtenCount
}
