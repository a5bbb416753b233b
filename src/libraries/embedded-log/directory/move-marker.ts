/**
 * The marker file of `highwater log move`, which moves an embedded log to or from a cluster. It
 * keeps applications from opening a directory whose log is, or may be, in use on the cluster.
 */
import { DiskError, writeDurably } from '#foundation/io'
import type { Disk } from '#foundation/io'
import { LogError } from '#storage/log'

const MOVE_MARKER_FILE = 'highwater.move'
const STATES = ['leaving', 'left', 'arriving'] as const

export interface MoveMarker {
  /**
   * `leaving`: a move to the cluster is in progress. `left`: that move is complete. `arriving`: a
   * move from the cluster is in progress.
   */
  readonly state: (typeof STATES)[number]
  /** A random id of the move. The cluster stores the same id in the replicated log's metadata. */
  readonly id: string
  /** The log's name in the cluster. */
  readonly name: string
  readonly clusterId: string | null
}

/** Returns null if the directory has no marker. Throws LogError UNREADABLE, FAILED. */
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

/**
 * Writes the marker, or removes it if `marker` is null. Call it while the log is open, so that the
 * directory is locked. Rejects with DiskError.
 */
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

/** The error text that tells the user where the log is and what to do. */
export function describeMove(path: string, { state, name }: MoveMarker): string {
  if (state === 'left') {
    return `its log has moved to a cluster, as '${name}'. Open it with highwater/log/replicated`
  }
  const command = `highwater log move ${path} ${state === 'leaving' ? '--to' : '--from'} ${name}`
  const rest = state === 'arriving' ? ', after which you can delete this directory' : ''
  return `a move has begun and is not complete. Run '${command}' again, or with --cancel${rest}`
}

/** Throws LogError UNREADABLE if the directory has a move marker. */
export function throwIfMoveMarkerExists(disk: Disk, path: string): void {
  const marker = readMoveMarker(disk, path)
  if (marker === null) return
  throw new LogError('UNREADABLE', `Cannot open ${path}: ${describeMove(path, marker)}`)
}
