import { Backlog } from '../flush/backlog.ts'
import { DirectorySync } from '../flush/directory-sync.ts'
import { WrittenEnd } from '../flush/written-end.ts'
import { LogEnds } from '../log-ends.ts'
import type { LogEnv, LogState } from '../log-state.ts'
import { LogLock } from '../write/log-lock.ts'

/**
 * Closes a settled log, and returns the state that continues it in a log dir with the same files.
 * It reads and writes nothing, so it cannot fail. Work that still holds the old state ends as it
 * does after a deletion.
 */
export function relocate(old: LogState, env: LogEnv): LogState {
  const { name, backlog } = old
  const { logStart, highWatermark, recoveryPoint, logEnd } = old.ends
  if (recoveryPoint !== logEnd || !old.lock.isFree('end')) throw old.ends.bug('move a log in use')
  const path = `${env.path}/${name}`
  const ends = new LogEnds(name, env.health, { logStart, checkpointStart: logStart || null })
  ends.recovered({ logEnd, recoveryPoint, highWatermark })
  const log: LogState = {
    ...old,
    env,
    path,
    segments: old.segments.map((segment) => segment.continuedIn(env.writer, path)),
    ends,
    writtenEnd: new WrittenEnd(env.writer.queue),
    snapshots: old.snapshots.continuedIn(env.writer, path),
    epochFile: old.epochFile.continuedIn(env.disk, path),
    directory: new DirectorySync(env, path, false),
    backlog: new Backlog(),
    commits: null,
    lock: new LogLock(),
    hot: null,
    hints: null,
  }
  if (!old.directory.isDurable) log.directory.changed()
  log.backlog.needsSealing = true
  log.backlog.unsnapshottedBytes = backlog.unsnapshottedBytes
  log.backlog.flushedAtMs = backlog.flushedAtMs
  env.checkpoints.track(log)

  old.phase = 'closed'
  // As after a swap of segments, running reads begin again.
  old.compaction.swaps += 1
  for (const segment of old.segments) segment.close()
  return log
}
