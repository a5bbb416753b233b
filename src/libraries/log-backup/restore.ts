/**
 * Restores an embedded log's directory from a restore point in its archive. A marker file, which
 * shows that the restore is incomplete, is written first and removed last.
 */
import { randomUuid } from '#foundation/base'
import { DirLock, HOLDER_FILE, writeDurably } from '#foundation/io'
import type { Disk, Entropy } from '#foundation/io'
import {
  RESTORED_LOG_DIR_FILES,
  encodeMetaProperties,
  finishLogDir,
  LOCK_FILE,
  LOG_CONFIG_DEFAULTS,
  LogBuilder,
  META_PROPERTIES,
  RESTORING_MARKER_FILE,
  syncAncestors,
} from '#storage/log'
import {
  EMBEDDED_IDENTITY,
  ioOf,
  READERS_FILE,
  snapshotOffsetOf,
} from '#libraries/embedded-log/directory'
import { DEFAULTS as EMBEDDED_DEFAULTS } from '#libraries/state-machine'
import {
  ArchiveError,
  inStoredOrder,
  isDamage,
  isStandIn,
  Salvage,
  sizeOf,
  withStandIns,
} from '#storage/archive'
import type { ArchiveReader, Block, Point } from '#storage/archive'
import { backupPointOf, LOG_NAME, warn } from './calls.ts'
import type { RestoredLog, RestoreOptions } from './contracts.ts'
import { BackupError, invalid } from './errors.ts'
import { checkOptionsOf } from './options.ts'
import { withHeldArchive } from './reading.ts'

/** A marker begins with this, which tells it from that of a cluster's restore. */
const MARKER = 'an embedded log\n'
const NO_DATA = new Set(['lost+found', LOCK_FILE, HOLDER_FILE, `${RESTORING_MARKER_FILE}.tmp`])

/** What is restored of a point. */
interface Content extends Pick<RestoredLog, 'missing' | 'missingSnapshots'> {
  readonly point: Point
  readonly salvage: Salvage
  /** The snapshots and the file of readers, by name. */
  readonly files: ReadonlyMap<string, readonly Block[]>
}

/**
 * Restores a log, with its offsets, snapshots and readers, into the directory `path`, which must be missing or
 * empty. After an interruption `openLog` refuses the directory, and this can be called again. With
 * the same point it goes on where it was.
 *
 * Rejects with BackupError.
 */
export async function restoreLog(path: string, options: RestoreOptions): Promise<RestoredLog> {
  if (typeof path !== 'string' || path === '') throw invalid('path', JSON.stringify(path), 'text')
  checkOptionsOf('restoreLog', options)
  const { disk: unlockedDisk, entropy } = ioOf(options, path)
  const lock = new DirLock(unlockedDisk, path)
  const { disk } = lock
  const wish = { id: options.point, timeMs: timeOf(options), mayBeInexact: options.allowInexact }
  return withHeldArchive(options, async (reader) => {
    if (disk.exists(path)) leftoversIn(disk, path)
    const { point: chosen, newerInexact } = await reader.choose(wish)
    const point = withStandIns(await reader.load(chosen.id))
    const notes = [...point.doubts]
    if (newerInexact !== null) notes.push(`The point ${newerInexact.id} is newer, but inexact.`)
    for (const message of notes) warn(options, message)
    const content = await contentOf(reader, point, options)

    disk.makeDirectory(path)
    await syncAncestors(disk, path)
    await lock.acquire()
    try {
      await begin(disk, path, reader.identity.id, content)
      await writeLog({ disk, entropy, path }, reader, content, options.onProgress).catch(
        offerToSkip,
      )
      await disk.removeAsync(`${path}/${RESTORING_MARKER_FILE}`)
      await disk.syncDirectory(path)
    } finally {
      await lock.release()
    }
    const { missing, missingSnapshots } = content
    return { ...backupPointOf(point), missing, missingSnapshots }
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
  const isOurs = markerIn(disk, path).startsWith(MARKER)
  const names = disk.list(path).flatMap(({ name }) => (NO_DATA.has(name) ? [] : [name]))
  const other = names.find((name) => !isOurs || !isRestored(name.replace(/\.tmp$/, '')))
  if (other === undefined) return names.filter((name) => name !== RESTORING_MARKER_FILE)
  const message = `Cannot restore into ${path}: it holds ${other}. A restore never overwrites: move the directory away, or choose an empty one`
  throw new BackupError('NOT_EMPTY', message)
}

/** Empty if there is none. */
function markerIn(disk: Disk, path: string): string {
  const file = `${path}/${RESTORING_MARKER_FILE}`
  return disk.exists(file) ? disk.readFile(file).toString('utf8') : ''
}

function isRestored(name: string): boolean {
  const names = [RESTORING_MARKER_FILE, LOG_NAME, META_PROPERTIES, ...RESTORED_LOG_DIR_FILES]
  return names.includes(name) || name === READERS_FILE || snapshotOffsetOf(name) !== null
}

/** With `skipDamaged` it reads the whole point, and tells what is left out. */
async function contentOf(
  reader: ArchiveReader,
  point: Point,
  options: RestoreOptions,
): Promise<Content> {
  const lostOf = async <B extends Block>(blocks: readonly B[]): Promise<B[]> =>
    options.skipDamaged === true ? reader.findDamaged(blocks) : []
  const extents = inStoredOrder(point, [LOG_NAME])
  const holes = extents.filter(isStandIn)
  if (holes[0] !== undefined && options.skipDamaged !== true) {
    const message = `Cannot restore the point ${point.id} whole: it lacks the offsets ${holes[0].offset} to ${holes[0].offsetEnd - 1}, which were damaged in the log. skipDamaged restores the rest`
    throw new BackupError('DAMAGED', message)
  }
  const damaged = await lostOf(extents.filter((extent) => !isStandIn(extent)))
  const salvage = new Salvage(point, [...holes, ...damaged])
  const missing = salvage.holes.map(({ offset, offsetEnd }) => ({ offset, offsetEnd }))
  for (const { offset, offsetEnd } of missing) {
    warn(
      options,
      `The offsets ${offset} to ${offsetEnd - 1} are damaged in the backup, and left out`,
    )
  }
  const files = new Map<string, readonly Block[]>()
  const missingSnapshots: number[] = []
  for (const [name, blocks] of point.files) {
    const offset = snapshotOffsetOf(name)
    if (offset === null && name !== READERS_FILE) continue
    if ((await lostOf(blocks)).length === 0) files.set(name, blocks)
    else if (offset === null) {
      warn(options, 'The named readers and keepChangesMs are damaged in the backup, and left out')
    } else {
      missingSnapshots.push(offset)
      warn(options, `The snapshot at offset ${offset} is damaged in the backup, and left out`)
    }
  }
  return { point, salvage, files, missing, missingSnapshots }
}

/**
 * Marks the directory. The log and the snapshots of an interrupted restore stay if it was of the same
 * point, and neither run leaves anything out.
 */
async function begin(disk: Disk, path: string, archive: string, content: Content): Promise<void> {
  const isWhole = content.missing.length + content.missingSnapshots.length === 0
  const marker = isWhole ? `${MARKER}${archive} ${content.point.id}\n` : MARKER
  const isSame = isWhole && markerIn(disk, path) === marker
  for (const name of leftoversIn(disk, path)) {
    const stays = isSame && (name === LOG_NAME || content.files.has(name))
    if (!stays) await disk.removeAsync(`${path}/${name}`)
  }
  // Sync the removals first, so that the marker never lies beside the records of another point.
  await disk.syncDirectory(path)
  await writeDurably(disk, path, RESTORING_MARKER_FILE, marker)
}

async function writeLog(
  { disk, entropy, path }: { disk: Disk; entropy: Entropy; path: string },
  reader: ArchiveReader,
  { point, salvage, files }: Content,
  onProgress: RestoreOptions['onProgress'],
): Promise<void> {
  const newId = () => randomUuid((size) => entropy.randomBytes(size))
  const { start = 0, end = 0, extents = [] } = point.logs.get(LOG_NAME) ?? {}
  const totalBytes = sizeOf([...extents, ...[...files.values()].flat()])

  const { segmentBytes } = EMBEDDED_DEFAULTS
  const config = { ...LOG_CONFIG_DEFAULTS, segmentBytes, segmentMs: Infinity }
  const log = new LogBuilder(disk, path, { name: LOG_NAME, topicId: newId(), start, end, config })
  await log.resume()
  const lacking = inStoredOrder(point, [LOG_NAME]).filter((it) => it.offsetEnd > log.logEndAtResume)
  let doneBytes = sizeOf(extents) - sizeOf(lacking)
  if (doneBytes > 0) onProgress?.(doneBytes, totalBytes)
  for await (const { block, bytes } of salvage.read(reader, lacking)) {
    log.append(bytes)
    doneBytes += block.sizeBytes
    onProgress?.(doneBytes, totalBytes)
  }
  for (const [name, blocks] of files) {
    // A file gets its name only when it is whole and durable.
    if (!disk.exists(`${path}/${name}`)) {
      await writeDurably(disk, path, name, bytesOf(reader, blocks))
    }
    doneBytes += sizeOf(blocks)
    onProgress?.(doneBytes, totalBytes)
  }
  const meta = encodeMetaProperties({ ...EMBEDDED_IDENTITY, directoryId: newId() })
  await writeDurably(disk, path, META_PROPERTIES, meta)
  await finishLogDir(disk, path, [log])
}

async function* bytesOf(reader: ArchiveReader, blocks: readonly Block[]): AsyncGenerator<Buffer> {
  for await (const { bytes } of reader.read(blocks)) yield bytes
}

function offerToSkip(error: unknown): never {
  if (!isDamage(error)) throw error
  const message = `${error.message}. With skipDamaged, restoreLog restores the rest and names what is missing`
  throw new ArchiveError(error.code, message, error.object)
}
