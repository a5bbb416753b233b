/** Reads the snapshot and the log from which the core starts. */
import type { MetadataLog } from './log-driver.ts'
import { readControlHistory, shapeOf } from './log-driver.ts'
import type { LogShape } from '../core/log-shape.ts'
import { noControlState } from './metadata-batch.ts'
import { isBootstrap } from '../snapshots/snapshot-file.ts'
import { Snapshots } from '../snapshots/snapshots-driver.ts'
import type { FoundSnapshot, SnapshotDeps } from '../snapshots/snapshots-driver.ts'
import type { ControlStateAt } from '../core/state.ts'

export interface LoadedFiles {
  readonly snapshot: FoundSnapshot | null
  readonly log: LogShape
  readonly controlHistory: readonly ControlStateAt[]
}

/**
 * If the log ends before the newest snapshot or diverges from it, the node stopped while installing
 * that snapshot. The log is then emptied and restarts at the snapshot's end. Throws QuorumError
 * `DAMAGED`, LogError, DiskError.
 */
export async function loadQuorumFiles(deps: SnapshotDeps, log: MetadataLog): Promise<LoadedFiles> {
  // A killed process may have renamed a snapshot or its vote into place without a sync. The node
  // is about to rely on both.
  await deps.disk.syncDirectory(log.dir)
  const snapshots = new Snapshots(deps, log.dir)
  const snapshot = snapshots.newest(log.logStart)
  if (snapshot !== null && !continuesSnapshot(log, snapshot)) {
    const message = `The metadata log in ${log.dir} does not continue its snapshot at ${snapshot.id.offsetEnd}: the node stopped while it installed that, or segments are lost. It goes on from the snapshot`
    deps.telemetry.log('warn', 'quorum.truncated', message)
    await log.truncateFully(snapshot.id.offsetEnd)
  }
  const from = snapshot?.id.offsetEnd ?? log.logStart
  const first = firstControlState(snapshots, snapshot, from)
  const [, ...later] = await readControlHistory(log, from, first.controlState)
  const ids = snapshots.list().filter((id) => !isBootstrap(id) && id.offsetEnd <= log.logEnd)
  return { snapshot, log: shapeOf(log, ids), controlHistory: [first, ...later] }
}

/** The control state that applies until a control record in the log changes it. */
function firstControlState(
  snapshots: Snapshots,
  newest: FoundSnapshot | null,
  offsetEnd: number,
): ControlStateAt {
  const controlState = newest?.snapshot.controlState ?? noControlState
  const bootstrap = snapshots.bootstrap()?.controlState ?? noControlState
  if (controlState.voters !== null || bootstrap.voters === null) return { offsetEnd, controlState }
  return { offsetEnd, controlState: bootstrap, isBootstrap: true }
}

function continuesSnapshot(log: MetadataLog, { id }: FoundSnapshot): boolean {
  if (id.offsetEnd > log.logEnd) return false
  if (id.offsetEnd <= log.logStart) return true
  const epoch = log.epochAt(id.offsetEnd - 1)
  return epoch < 0 || epoch === id.epoch
}
