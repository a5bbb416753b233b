/** Keeps a script that opens a state machine's log with `openLog` from deleting what the state needs. */
import type { Disk } from '../../io/index.ts'
import { LogError } from '../../log/index.ts'
import type { LogConfig } from '../../log/index.ts'
import { isMachineDirectory } from './fingerprint-file.ts'

/**
 * Throws LogError INVALID unless a snapshot covers the records below `offset`.
 *
 * @param snapshotOffset that of the newest whole snapshot, if there is one
 */
export function checkMachineTruncation(label: string, offset: number, snapshotOffset = 0): void {
  if (offset <= snapshotOffset) return
  const message = `Cannot truncate ${label} before offset ${offset}: it belongs to a state machine, and no snapshot has the changes from offset ${snapshotOffset} on. Open it with openStateMachine and call log.truncateBefore, which takes a snapshot first`
  throw new LogError('INVALID', message)
}

/** Throws LogError INVALID if retention would delete a state machine's records. */
export function checkMachineRetention(disk: Disk, path: string, config: LogConfig): void {
  if ((config.retentionMs < 0 && config.retentionBytes < 0) || !isMachineDirectory(disk, path))
    return
  const message = `Cannot open ${path} with retentionMs or retentionBytes: it belongs to a state machine, which needs the changes after its snapshot. Remove the option; the machine deletes old changes itself`
  throw new LogError('INVALID', message)
}
