/** Searches every file below a directory for a marked value. */
import type { Disk } from '#foundation/io'
import {
  BATCH_HEADER_SIZE,
  codecOf,
  decompress,
  READ_LIMIT_BYTES,
  readBatchHeader,
  verifyBatch,
} from '#kafka/records'

export const MARK = 'ada.lovelace@erase-me.example'
const MAGIC_POSITION = 16

/** The paths of the files that have the mark: as it is, in base64, or in a compressed batch. */
export function filesWith(disk: Disk, path: string, mark = MARK): string[] {
  return disk.list(path).flatMap(({ name, kind }) => {
    const child = `${path}/${name}`
    if (kind === 'directory') return filesWith(disk, child, mark)
    try {
      return kind === 'file' && hasMark(disk.readFile(child), mark) ? [child] : []
    } catch (error) {
      if (disk.exists(child)) throw error
      return []
    }
  })
}

/** Batches may begin anywhere, as in a journal or a backup. */
export function hasMark(bytes: Buffer, mark = MARK): boolean {
  const inBase64 = [0, 1, 2].map((from) => btoa(mark.slice(from)).slice(0, -4))
  const isIn = (text: Buffer): boolean => [mark, ...inBase64].some((form) => text.includes(form))
  for (let at = bytes.indexOf(2, MAGIC_POSITION); at >= 0; at = bytes.indexOf(2, at + 1)) {
    const position = at - MAGIC_POSITION
    // Offsets are small. Random bytes, as in a log dir's reserve, would each cost a long checksum.
    if (bytes.readUInt32BE(position) !== 0) continue
    if (verifyBatch(bytes, position, bytes.length) !== null) continue
    const header = readBatchHeader(bytes, position)
    const body = bytes.subarray(position + BATCH_HEADER_SIZE, position + header.sizeBytes)
    if (isIn(decompress(codecOf(header) ?? 'uncompressed', body, READ_LIMIT_BYTES))) return true
  }
  return isIn(bytes)
}
