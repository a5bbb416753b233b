/**
 * Exports the file names, file formats and internal functions that other modules need to back up,
 * restore or move an embedded log's directory.
 */
export {
  BACKUP_STATE_FILE,
  BACKUP_TRUNCATION_MARKER_FILE,
  EMBEDDED_IDENTITY,
  EMBEDDED_TOPIC,
  hasEmbeddedLog,
  LOG_INTERNALS,
  READERS_FILE,
} from './internals.ts'
export type { LogInternals } from './internals.ts'
export { describeMove, readMoveMarker, writeMoveMarker } from './move-marker.ts'
export type { MoveMarker } from './move-marker.ts'
export type { OpenedLog as EmbeddedLog } from '../log.ts'
export { isMachineDirectory } from '../machine/fingerprint-file.ts'
export { ioOf, openIgnoringMoveMarker } from '../open-log.ts'
export { encodeReaders } from '../readers-file.ts'
export { decodeSnapshot, SNAPSHOT_HEADER_BYTES, snapshotFileChunks } from '../snapshot-file.ts'
export { snapshotOffsetOf } from '../snapshot-store.ts'
