/** The file that keeps programs out of a directory whose log is, or may be, in use on a cluster. */
import { DiskError, writeDurably } from '../../io/index.ts'
import type { Disk } from '../../io/index.ts'
import { LogError } from '../errors.ts'

const MOVE_MARKER_FILE = 'highwater.move'
const STATES = ['leaving', 'left', 'arriving'] as const

export interface MoveMarker {
  readonly state: (typeof STATES)[number]
  /** Random. The log's header in the cluster has it too. */
  readonly id: string
  /** The log's name in the cluster. */
  readonly name: string
  readonly clusterId: string | null
}

/** Null if there is none. Throws LogError UNREADABLE, FAILED. */
export function readMoveMarker(disk: Disk, path: string): MoveMarker | null {
  const file = `${path}/${MOVE_MARKER_FILE}`
  try {
    if (disk.stat(file) === null) return null
    const marker = Object(JSON.parse(disk.readFile(file).toString())) as MoveMarker
    if (STATES.includes(marker.state)) return marker
  } catch (error) {
    if (error instanceof DiskError) throw new LogError('FAILED', error.message, error)
    if (!(error instanceof SyntaxError)) throw error
  }
  const message = `Cannot read ${file}: it is damaged. Remove it only if no cluster has this log`
  throw new LogError('UNREADABLE', message)
}

/** Call it while the log is open, and so locked. Null removes the mark. Rejects with DiskError. */
export async function writeMoveMarker(
  disk: Disk,
  path: string,
  marker: MoveMarker | null,
): Promise<void> {
  if (marker !== null)
    return writeDurably(disk, path, MOVE_MARKER_FILE, `${JSON.stringify(marker)}\n`)
  await disk.removeAsync(`${path}/${MOVE_MARKER_FILE}`)
  await disk.syncDirectory(path)
}

/** Says where the log is, and what to do. */
export function describeMove(path: string, { state, name }: MoveMarker): string {
  if (state === 'left') {
    return `its log has moved to a cluster, as '${name}'. Open it with highwater/log/replicated`
  }
  const command = `highwater log move ${path} ${state === 'leaving' ? '--to' : '--from'} ${name}`
  return `a move has begun and is not complete. Run '${command}' again, or with --cancel`
}

/** Throws LogError UNREADABLE if the directory has a mark. */
export function throwIfMoved(disk: Disk, path: string): void {
  const marker = readMoveMarker(disk, path)
  if (marker === null) return
  throw new LogError('UNREADABLE', `Cannot open ${path}: ${describeMove(path, marker)}`)
}
