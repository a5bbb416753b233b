/**
 * Begins a writer's run: finds or creates the archive, chooses the point to continue from, and
 * claims that point's packs so that cleaning keeps them.
 */
import { getPoint, putBody } from '../archive.ts'
import type { Archive } from '../archive.ts'
import { ArchiveError, isDamage } from '../errors.ts'
import type { Folder } from '../folder.ts'
import { encodeClaim } from '../format/bodies.ts'
import { Cipher } from '../format/cipher.ts'
import { encodeIdentity } from '../format/identity.ts'
import type { ArchiveIdentity, ArchiveKind, IdentityFile } from '../format/identity.ts'
import type { ForkCause } from '../format/lines.ts'
import {
  CLAIMS,
  IDENTITY,
  isRun,
  placeOfId,
  runName,
  runNumberOf,
  TOKEN_BYTES,
} from '../format/names.ts'
import type { PointName } from '../format/names.ts'
import { HoldWatch } from '../holds.ts'
import type { Point } from '../point.ts'
import { readFile } from '../reading/blocks.ts'
import { Catalog, readFloor } from '../reading/catalog.ts'
import { readIdentity, unlock } from '../reading/find.ts'
import { Replay } from '../reading/replay.ts'
import { clean, ifPossible } from './cleaning.ts'

const POINTS_TRIED_MAX = 3

export interface WriterOptions {
  /** Letters, digits, `.`, `_` and `-`. */
  readonly id: string
  readonly kind: ArchiveKind
  readonly key?: Buffer | undefined
  /** Negative or infinite: for ever. */
  readonly retentionMs: number
  /** True only if no archive was begun here before. Otherwise an empty store is an error. */
  readonly mayBegin: boolean
  /** Cleans before the run writes anything, since the store may be full. */
  readonly followsFailure?: boolean
  /** For `archive.json`, if the archive is begun. */
  readonly forkCause?: ForkCause | undefined
  /** Rejects if the writer must not go on from what it has found. Nothing was changed until then. */
  vet?(found: Found): Promise<void>
  onWarning(message: string): void
}

/** What an archive holds before a run. */
export interface Found {
  readonly id: string
  readonly hasPoints: boolean
  /** The newest point that can be read. */
  readonly last: Point | null
  readonly readFile: (point: Point, name: string) => Promise<Buffer | null>
}

export interface Run {
  readonly name: string
  /** No earlier run had a base. */
  readonly isFirst: boolean
  /** The newest points of earlier runs that can be read. */
  readonly last: Point | null
  readonly lastExact: Point | null
}

/**
 * Reads `archive.json`, and checks that it is the archive of these options. Writes it anew if only
 * that file is lost.
 *
 * @param known what the file said before
 */
export async function findOwnArchive(
  folder: Folder,
  options: WriterOptions,
  known?: ArchiveIdentity,
): Promise<Archive> {
  const { id, kind, key, mayBegin } = options
  const file = await readIdentity(folder).catch((error: unknown) => {
    if (isDamage(error)) return error
    throw error
  })
  const rewritten = file === null || isDamage(file) ? await rewrite(folder, options, known) : null
  if (rewritten !== null) return rewritten
  if (isDamage(file)) throw file
  if (file === null && mayBegin) return begin(folder, options)
  const object = folder.pathOf(IDENTITY)
  const start = `Cannot write to the archive at ${folder.store.url}`
  if (file === null) {
    const message = `${start}: it was begun before, but ${object} is not there. The folder may not be mounted, or the archive was deleted`
    throw new ArchiveError('NO_ARCHIVE', message, object)
  }
  if (file.id !== id || file.kind !== kind) {
    const message = `${start}: ${object} belongs to the ${file.kind} ${file.id}, not to the ${kind} ${id}`
    throw new ArchiveError('INVALID', message, object)
  }
  return unlock({ folder, file }, key)
}

/** Null unless a point proves that the folder is mounted, is this archive's, and has this key. */
async function rewrite(
  folder: Folder,
  options: WriterOptions,
  known: ArchiveIdentity | undefined,
): Promise<Archive | null> {
  const catalog = await Catalog.read(folder)
  for await (const point of pointsToTry(catalog)) {
    const createdMs = known?.createdMs ?? (catalog.bases[0] ?? point).timeMs
    const file = identityFileOf(folder, { ...options, forkCause: known?.forkCause }, createdMs)
    const archive = unlock({ folder, file }, options.key)
    try {
      await getPoint(archive, point)
    } catch (error) {
      if (isDamage(error)) continue
      throw error
    }
    await folder.put(IDENTITY, [encodeIdentity(file)])
    options.onWarning(`${folder.pathOf(IDENTITY)} was damaged or missing, and is written anew`)
    return archive
  }
  return null
}

/** The newest bases, and then the newest changes: a young archive has only one base. */
async function* pointsToTry(catalog: Catalog): AsyncGenerator<PointName> {
  const { bases } = catalog
  yield* bases.slice(-POINTS_TRIED_MAX).toReversed()
  const changes = (await catalog.chainAt(bases.length - 1)).filter((it) => it !== bases.at(-1))
  yield* changes.slice(-POINTS_TRIED_MAX).toReversed()
}

function identityFileOf(
  { deps }: Folder,
  { id, kind, key, forkCause }: WriterOptions,
  createdMs: number,
): IdentityFile {
  const keyCheck = key === undefined ? null : new Cipher(key, id, deps.entropy).keyCheck
  return { id, kind, createdMs, keyCheck, forkCause }
}

/** Two writers may begin at once. Their files differ only in the time, and the one that has lost opens anew. */
async function begin(folder: Folder, options: WriterOptions): Promise<Archive> {
  const file = identityFileOf(folder, options, folder.deps.clock.wallMs())
  const archive = unlock({ folder, file }, options.key)
  // If only this file was lost, the new one must not lock the old points out by another key.
  const base = (await Catalog.read(folder)).bases.at(-1)
  if (base !== undefined) await getPoint(archive, base)
  await folder.put(IDENTITY, [encodeIdentity(file)])
  return archive
}

export async function beginRun(archive: Archive, options: WriterOptions): Promise<Run> {
  const { folder } = archive
  const catalog = await Catalog.read(folder)
  let number = runNumberOf(catalog.bases.at(-1)?.run ?? catalog.floor)
  for await (const run of folder.list(CLAIMS)) {
    if (isRun(run)) number = Math.max(number, runNumberOf(run))
  }
  const name = runName(number + 1, folder.deps.entropy.randomBytes(TOKEN_BYTES).toString('hex'))

  const damage = new Set<string>()
  const newest = await newestReadable(archive, catalog, () => true, damage)
  const parent = newest?.reached ?? null
  const last = newest?.toPoint() ?? null
  const lastExact =
    last === null || last.isExact
      ? last
      : (await newestReadable(archive, catalog, (point) => point.isExact, damage))?.toPoint()

  const base = catalog.bases.at(-1)
  const hasPoints = base !== undefined || damage.size > 0
  const { id } = archive.identity
  await options.vet?.({ id, hasPoints, last, readFile: (...what) => readFile(archive, ...what) })

  const { followsFailure = false, retentionMs } = options
  if (followsFailure && base !== undefined && retentionMs >= 0 && retentionMs < Infinity) {
    const exactPlace = lastExact ? placeOfId(lastExact.id) : null
    await ifPossible(() => clean(archive, new HoldWatch(folder), { base, exactPlace, retentionMs }))
  }

  // Cleaning raises the floor and then reads the claims; this does the reverse. So either cleaning
  // sees this claim, or this sees the floor, however long either of them pauses.
  await putBody(
    archive,
    CLAIMS + name,
    encodeClaim({ parent, packs: [...(last?.packs.keys() ?? [])] }),
  )
  if ((parent?.place ?? name) < (await readFloor(folder))) throw superseded(folder)

  const sequel = last === null ? 'copies everything anew' : `goes on from the point ${last.id}`
  for (const message of damage) options.onWarning(`${message}. The backup ${sequel}`)
  return { name, isFirst: base === undefined, last, lastExact: lastExact ?? null }
}

export function superseded({ store }: Folder): ArchiveError {
  const message = `Cannot write to the archive at ${store.url}: another writer has gone on with it`
  return new ArchiveError('SUPERSEDED', message)
}

/** @param damage gets a message for each object that stood in the way */
async function newestReadable(
  archive: Archive,
  catalog: Catalog,
  isWanted: (point: PointName) => boolean,
  damage: Set<string>,
): Promise<Replay | null> {
  for await (let chain of catalog.chainsBackwards()) {
    // The second time, it is the part before the damage.
    while (chain.some(isWanted)) {
      const replay = new Replay(archive)
      try {
        return await replay.run(chain.slice(0, chain.findLastIndex(isWanted) + 1))
      } catch (error) {
        if (!isDamage(error)) throw error
        damage.add(error.message)
        chain = chain.slice(0, chain.findIndex((point) => point === replay.reached) + 1)
      }
    }
  }
  return null
}
