/**
 * Establishes, for `cancel`, up to which offset workers have acquired each partition's records.
 *
 * Until a queue is first paused or a job is cancelled, workers start jobs that have no claim
 * without recording those starts. Before `cancel` may treat a record as waiting, the acquired
 * offsets in the shared state must cover those earlier starts too. This is established once for
 * each partition.
 */
import type { ClusterClient } from '#client'
import { findGroup } from '#client/admin'
import { REFRESH_INTERVAL_MS } from '../state/members.ts'
import type { SharedState } from '../state/shared-state.ts'
import { positionOf } from '../state/stored.ts'
import { findBacklogs } from '../storage/backlog.ts'
import type { StoredJob } from '../storage/backlog.ts'

/** A worker that has lost its coordinator is no member, but registers when it next reads the state. */
const REGISTRATION_MS = REFRESH_INTERVAL_MS + 1_000
const TIMEOUT_MS = 20_000
const POLL_MS = 250

/**
 * The copies in partitions whose acquired end is not established yet. Delayed copies are left out,
 * because no worker acquires them.
 */
export function unprovenOf(shared: SharedState, copies: readonly StoredJob[]): StoredJob[] {
  const { layout, loaded } = shared
  return copies.filter(
    ({ partitionLabel }) =>
      !partitionLabel.startsWith(`${layout.delayed}-`) &&
      !loaded.positions.isAllAcquiredKnown(partitionLabel),
  )
}

/**
 * Returns the copies in the partitions whose acquired end could not be established. Call it when
 * the group's members have registered. Throws QueueError and the client's errors.
 *
 * @param checkingSinceMs a time at which the state had `checksAllJobs`
 */
export async function proveAcquiredEnds(
  client: ClusterClient,
  shared: SharedState,
  copies: readonly StoredJob[],
  checkingSinceMs: number,
): Promise<StoredJob[]> {
  const { layout } = shared
  const unproven = () => unprovenOf(shared, copies)
  if (unproven().length === 0) return []
  if ((await findGroup(client, layout.name)) !== null)
    await client.sleep(Math.max(0, checkingSinceMs + REGISTRATION_MS - client.nowMs()))
  const firstEnds = new Map<string, number>()
  for (const deadlineMs = client.nowMs() + TIMEOUT_MS; ; await client.sleep(POLL_MS)) {
    const backlogs = await findBacklogs(client, layout, 'waiting', true)
    await shared.refresh()
    const proven = backlogs.filter(({ partitionLabel: partition, isEstimate }) => {
      const end = shared.loaded.positions.acquiredEnd(partition)
      if (!firstEnds.has(partition)) firstEnds.set(partition, end)
      // Records are delivered in order, so a new delivery lies beyond those of workers that have gone.
      return !isEstimate || end > (firstEnds.get(partition) ?? end)
    })
    const positions = proven.flatMap(({ partitionLabel: partition, from, unfinishedFrom }) => [
      ...(from > unfinishedFrom ? [positionOf.acquired(partition, from)] : []),
      positionOf.allAcquiredKnown(partition),
    ])
    if (!positions.every((it) => shared.loaded.positions.hasReached(it)))
      await shared.advance(positions)
    if (unproven().length === 0 || client.nowMs() >= deadlineMs) return unproven()
  }
}
