/**
 * `backup.json` in the log's directory names its archive and the stores where that was begun, and
 * holds its stamps. A restore does not write it, so a restored log never continues the archive that it
 * came from.
 */
import { writeDurably } from '../../io/index.ts'
import type { LogIo } from '../../log/embedded/machine/index.ts'
import { BACKUP_STATE_FILE } from '../../log/index.ts'
import { isArchiveId } from '../format/identity.ts'
import { BackupError } from './errors.ts'

export interface Lineage {
  /** The id of the log's first line. */
  readonly archive: string
  readonly begunAt: readonly string[]
  /** By the store's URL. */
  readonly stamps: Readonly<Record<string, readonly string[]>>
}

/** Gives the log an archive's id if it has none. */
export async function loadLineage({ disk, entropy }: LogIo, path: string): Promise<Lineage> {
  const file = `${path}/${BACKUP_STATE_FILE}`
  if (!disk.exists(file)) {
    const lineage = {
      archive: `log-${entropy.randomBytes(8).toString('hex')}`,
      begunAt: [],
      stamps: {},
    }
    await saveLineage({ disk }, path, lineage)
    return lineage
  }
  const lineage = parse(disk.readFile(file).toString('utf8'))
  if (lineage !== null) return lineage
  throw new BackupError('DAMAGED', `Cannot read ${file}. Delete it to begin a new archive`)
}

export function saveLineage(
  { disk }: Pick<LogIo, 'disk'>,
  path: string,
  lineage: Lineage,
): Promise<void> {
  return writeDurably(disk, path, BACKUP_STATE_FILE, `${JSON.stringify(lineage)}\n`)
}

function parse(text: string): Lineage | null {
  let found: Partial<Record<keyof Lineage, unknown>> | null
  try {
    found = JSON.parse(text) as typeof found
  } catch {
    return null
  }
  const { archive, begunAt, stamps } = found ?? {}
  if (typeof archive !== 'string' || !isArchiveId(archive) || !Array.isArray(begunAt)) return null
  const lists = Object.entries(stamps ?? {}).filter(([, list]) => Array.isArray(list))
  return { archive, begunAt: begunAt.map(String), stamps: Object.fromEntries(lists) }
}
