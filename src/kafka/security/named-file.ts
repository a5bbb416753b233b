import { DiskError } from '#foundation/io'
import type { Disk } from '#foundation/io'

/** A trust store with all public CAs has about 200 KiB. */
const BYTES_MAX = 8 * 1024 * 1024

/**
 * Reads a file that a setting names. The path may be a mistake, or come from a request, so this
 * refuses what could fill the memory or block the event loop: large files, devices and pipes.
 *
 * @throws DiskError
 */
export function readNamedFile(disk: Pick<Disk, 'stat' | 'open'>, path: string): Buffer {
  const refusal = (reason: string): Error => new DiskError('OTHER', 'read', path, new Error(reason))
  const stat = disk.stat(path)
  if (stat === null) throw new DiskError('NOT_FOUND', 'read', path, new Error('no such file'))
  if (stat.kind !== 'file') throw refusal('it is not a regular file')
  if (stat.sizeBytes > BYTES_MAX)
    throw refusal(`found ${stat.sizeBytes} bytes, allowed are ${BYTES_MAX}`)
  const file = disk.open(path, 'read')
  try {
    const bytes = Buffer.alloc(Math.min(file.size(), BYTES_MAX))
    return bytes.subarray(0, file.read(bytes, 0))
  } finally {
    file.close()
  }
}

/** What {@link readNamedFile} needs of the seams. */
export interface NamedFileIo {
  readonly disk: Pick<Disk, 'stat' | 'open'>
}
