/**
 * The file in which an embedded state machine records why it has stopped, or why its snapshots
 * fail. `highwater log describe` shows the reason. The functions are synchronous, because the
 * program may exit right afterwards. They ignore disk errors, which would hide the original cause.
 */
import { decodeStop, encodeStop } from '#foundation/base'
import type { MachineStop, StopKind } from '#foundation/base'
import { DiskError } from '#foundation/io'
import type { Disk } from '#foundation/io'

const FILES = { stopped: 'stopped.json', snapshotFailed: 'failed-snapshot.json' } as const

export function readStop(disk: Disk, path: string, kind: StopKind = 'stopped'): MachineStop | null {
  return orNull(() => decodeStop(disk.readFile(`${path}/${FILES[kind]}`).toString(), kind))
}

/**
 * Notes a failure in its file.
 *
 * @param since an existing note of the same error is kept if its offset is at least this
 */
export function writeStop(
  disk: Disk,
  path: string,
  stop: MachineStop,
  kind: StopKind,
  since: number,
): void {
  const known = readStop(disk, path, kind)
  // A restart that fails in the same way keeps the time of the first stop. Under a watcher such as
  // nodemon, each write would also cause the next restart.
  const isCurrent = known !== null && since <= known.offset && known.offset <= stop.offset
  if (
    isCurrent &&
    encodeStop(known) === encodeStop({ ...stop, offset: known.offset, atMs: known.atMs })
  )
    return
  orNull(() => disk.writeFile(`${path}/${FILES[kind]}`, Buffer.from(encodeStop(stop, kind))))
}

export function removeStop(disk: Disk, path: string, kind: StopKind = 'stopped'): void {
  orNull(() => disk.exists(`${path}/${FILES[kind]}`) && disk.removeFile(`${path}/${FILES[kind]}`))
}

function orNull<T>(work: () => T): T | null {
  try {
    return work()
  } catch (error) {
    if (error instanceof DiskError) return null
    throw error
  }
}
