/**
 * Keeps a partition of `__share_group_state` short. The topic cannot be compacted, because all
 * updates of a share-partition have one key. Instead, old snapshots are written again, and the
 * records before the oldest current snapshot are deleted
 * (ShareCoordinatorShard.snapshotColdPartitions, ShareCoordinatorService.performRecordPruning).
 *
 * A timer runs only while there is something to delete.
 */
import { snapshotRecord } from '#kafka/coordinator-records/share-state'
import { nextSnapshot } from './state.ts'
import type { ShareStates, ShareStateStep } from './state.ts'

/**
 * A busy log is pruned ahead of time when it has this many records besides one for each
 * share-partition. A new coordinator has to replay them all before anybody can acknowledge.
 */
export const SURPLUS_RECORDS_MAX = 20_000

const TIMER = 'prune'

/** Call this in each step that appends, and after the replay. */
export function keepPruned(step: ShareStateStep): void {
  const { state } = step
  if (state.pruning === 'commit') return
  if (isOverlong(state)) step.schedule(TIMER, 0, prune)
  else if (state.pruning === 'nothing' && step.records.length + surplusOf(state) > 0)
    pruneLater(step)
}

function pruneLater(step: ShareStateStep): void {
  step.state.pruning = 'timer'
  step.schedule(TIMER, step.config.pruneIntervalMs, prune)
}

function surplusOf({ logStart, logEnd, stored }: ShareStates): number {
  return logEnd - logStart - stored.size
}

/** The limit grows with the state, so that its snapshots stay a small part of all that is written. */
function isOverlong(state: ShareStates): boolean {
  return surplusOf(state) > Math.max(SURPLUS_RECORDS_MAX, 4 * state.stored.size)
}

function prune(step: ShareStateStep): void {
  const { state, nowMs } = step
  state.pruning = 'nothing'
  if (surplusOf(state) === 0) return
  state.pruning = 'commit'
  step.isDivisible = true
  const coldMs = isOverlong(state) ? -Infinity : step.config.coldSnapshotMs
  for (const { key, value } of state.stored.values()) {
    if (nowMs - value.writeTimestamp < coldMs) continue
    step.append(snapshotRecord(key, nextSnapshot(value, nowMs)))
  }
  step.continueWith(awaitSnapshots)
}

/**
 * The state includes records that may yet be lost, also those of the previous leader. So take the
 * offset now, and delete only when all that is applied now has been committed.
 */
function awaitSnapshots(step: ShareStateStep): void {
  const offset = step.state.neededFrom
  step.continueWith((next, errorCode) => {
    const { state } = next
    if (errorCode === 0 && offset > state.logStart) {
      state.logStart = offset
      next.emit({ pruneBefore: offset })
    }
    state.pruning = 'nothing'
    if (surplusOf(state) > 0) pruneLater(next)
  })
}
