/**
 * Reads and writes the files that link an embedded log to its archive. `backup.json` in the log's
 * directory has the archive's id, and the URLs of the stores in which the archive was created. A
 * restore does not write this file, so a restored log never continues the archive that it came
 * from.
 *
 * The stamps (format/stamps.ts) change at each run, and a watcher such as nodemon restarts a
 * program that writes a `.json` file. So the stamps are kept in a separate file, `backup.stamps`.
 * Stamps in `backup.json` were written by Highwater 0.5 or earlier.
 */
import { writeDurably } from '#foundation/io'
import { BACKUP_STATE_FILE } from '#libraries/embedded-log/directory'
import type { LogIo } from '#libraries/state-machine'
import { isArchiveId } from '#storage/archive'
import { BackupError } from './errors.ts'

const STAMPS_FILE = 'backup.stamps'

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
  if (lineage !== null) return withStampsOf(parse(textOf(disk, `${path}/${STAMPS_FILE}`)), lineage)
  throw new BackupError('DAMAGED', `Cannot read ${file}. Delete it to begin a new archive`)
}

export async function saveLineage(
  { disk }: Pick<LogIo, 'disk'>,
  path: string,
  lineage: Lineage,
): Promise<void> {
  await writeDurably(disk, path, STAMPS_FILE, `${JSON.stringify(lineage)}\n`)
  const text = `${JSON.stringify({ ...lineage, stamps: {} })}\n`
  if (textOf(disk, `${path}/${BACKUP_STATE_FILE}`) !== text)
    await writeDurably(disk, path, BACKUP_STATE_FILE, text)
}

/** Without its stamps, a log begins a new line. */
function withStampsOf(other: Lineage | null, lineage: Lineage): Lineage {
  if (other?.archive !== lineage.archive) return lineage
  const stamps = { ...lineage.stamps }
  for (const [url, list] of Object.entries(other.stamps))
    stamps[url] = [...(stamps[url] ?? []), ...list]
  return { ...lineage, stamps }
}

function textOf(disk: LogIo['disk'], file: string): string {
  return disk.exists(file) ? disk.readFile(file).toString('utf8') : ''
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
