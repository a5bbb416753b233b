/** Writes a log's directory from a point. A marker is written first and removed last. */
import { randomUuid } from '../../base/index.ts'
import { nodeDisk, nodeEntropy, writeDurably } from '../../io/index.ts'
import type { Disk, Entropy } from '../../io/index.ts'
import {
  BUILT_FILES,
  EMBEDDED_DEFAULTS,
  EMBEDDED_IDENTITY,
  encodeMetaProperties,
  finishLogDir,
  LOCK,
  LOG_CONFIG_DEFAULTS,
  LogBuilder,
  META_PROPERTIES,
  RESTORING,
  snapshotOffsetOf,
  syncAncestors,
} from '../../log/index.ts'
import { sizeOf } from '../point.ts'
import type { Point } from '../point.ts'
import type { ArchiveReader } from '../reading/reader.ts'
import { backupPointOf, LOG_NAME, tell } from './calls.ts'
import type { BackupPoint, RestoreOptions } from './contracts.ts'
import { BackupError, invalid } from './errors.ts'
import { withHeldArchive } from './reading.ts'

/** Tells the marker from that of a cluster's restore. */
const MARKER = 'an embedded log\n'
const NO_DATA = new Set(['lost+found', LOCK, `${RESTORING}.tmp`])

/**
 * Restores a log, with its offsets and snapshots, into the directory `path`, which must be missing or
 * empty. After an interruption `openLog` refuses the directory, and this can be called again.
 *
 * Rejects with BackupError.
 */
export async function restoreLog(path: string, options: RestoreOptions): Promise<BackupPoint> {
  if (typeof path !== 'string' || path === '') throw invalid('path', JSON.stringify(path), 'text')
  const { disk, entropy } = options.io ?? { disk: nodeDisk, entropy: nodeEntropy }
  const wish = { id: options.point, timeMs: timeOf(options), mayBeInexact: options.allowInexact }
  return withHeldArchive(options, async (reader) => {
    if (disk.exists(path)) leftoversIn(disk, path)
    const { point: chosen, newerInexact } = await reader.choose(wish)
    const point = await reader.load(chosen.id)
    const notes = [...point.doubts]
    if (newerInexact !== null) notes.push(`The point ${newerInexact.id} is newer, but inexact.`)
    for (const message of notes) tell(options, { level: 'warn', event: 'backup.warning', message })

    disk.makeDirectory(path)
    await syncAncestors(disk, path)
    const unlock = disk.lock(`${path}/${LOCK}`)
    try {
      for (const name of leftoversIn(disk, path)) await disk.removeLater(`${path}/${name}`)
      await writeDurably(disk, path, RESTORING, MARKER)
      await writeLog({ disk, entropy, path }, reader, point, options.onProgress)
      await disk.removeLater(`${path}/${RESTORING}`)
      await disk.syncDirectory(path)
    } finally {
      unlock()
    }
    return backupPointOf(point)
  })
}

function timeOf({ time, point }: RestoreOptions): number | undefined {
  if (time === undefined) return undefined
  if (point !== undefined) throw invalid('time', 'given beside a point', 'only one of them')
  const timeMs = time instanceof Date ? time.getTime() : time
  if (!Number.isFinite(timeMs)) throw invalid('time', time, 'a Date, or milliseconds since 1970')
  return timeMs
}

/** What an interrupted restore has written. Throws NOT_EMPTY if there is anything else. */
function leftoversIn(disk: Disk, path: string): string[] {
  const marker = `${path}/${RESTORING}`
  const isOurs = disk.exists(marker) && disk.readFile(marker).toString('utf8') === MARKER
  const names = disk.list(path).flatMap(({ name }) => (NO_DATA.has(name) ? [] : [name]))
  const other = names.find((name) => !isOurs || !isRestored(name.replace(/\.tmp$/, '')))
  if (other === undefined) return names.filter((name) => name !== RESTORING)
  const message = `Cannot restore into ${path}: it holds ${other}. A restore never overwrites: move the directory away, or choose an empty one`
  throw new BackupError('NOT_EMPTY', message)
}

function isRestored(name: string): boolean {
  const names = [RESTORING, LOG_NAME, META_PROPERTIES, ...BUILT_FILES]
  return names.includes(name) || snapshotOffsetOf(name) !== null
}

async function writeLog(
  { disk, entropy, path }: { disk: Disk; entropy: Entropy; path: string },
  reader: ArchiveReader,
  point: Point,
  onProgress: RestoreOptions['onProgress'],
): Promise<void> {
  const newId = () => randomUuid((size) => entropy.randomBytes(size))
  const { start = 0, end = 0, extents = [] } = point.logs.get(LOG_NAME) ?? {}
  const snapshots = [...point.files].filter(([name]) => snapshotOffsetOf(name) !== null)
  const totalBytes = sizeOf([...extents, ...snapshots.flatMap(([, blocks]) => blocks)])
  let doneBytes = 0

  const { segmentBytes } = EMBEDDED_DEFAULTS
  const config = { ...LOG_CONFIG_DEFAULTS, segmentBytes, segmentMs: Infinity }
  const log = new LogBuilder(disk, path, { name: LOG_NAME, topicId: newId(), start, end, config })
  for await (const { block, bytes } of reader.read(extents)) {
    log.append(bytes)
    doneBytes += block.sizeBytes
    onProgress?.(doneBytes, totalBytes)
  }
  for (const [name, blocks] of snapshots) {
    await writeDurably(disk, path, name, (await reader.readFile(point, name)) ?? '')
    doneBytes += sizeOf(blocks)
    onProgress?.(doneBytes, totalBytes)
  }
  const meta = encodeMetaProperties({ ...EMBEDDED_IDENTITY, directoryId: newId() })
  await writeDurably(disk, path, META_PROPERTIES, meta)
  await finishLogDir(disk, path, [log])
}
