/** Finds the archives in a store, and checks that a key fits one. */
import { isoTime } from '#foundation/base'
import { ObjectStoreError } from '#foundation/io'
import type { ObjectStore } from '#foundation/io'
import type { Archive } from '../archive.ts'
import { ArchiveError, missing } from '../errors.ts'
import { Folder } from '../folder.ts'
import type { Deps } from '../folder.ts'
import { Cipher } from '../format/cipher.ts'
import { decodeIdentity, IDENTITY_BYTES_MAX, isArchiveId } from '../format/identity.ts'
import type { ArchiveIdentity, ArchiveKind, IdentityFile } from '../format/identity.ts'
import { clauseOf, lineId, lineNumbersOf, sourceIdOf } from '../format/lines.ts'
import { BASES, IDENTITY } from '../format/names.ts'
import { ahead } from './blocks.ts'
import { listPoints } from './catalog.ts'

export interface ReaderOptions {
  /** Without it, the store must have exactly one archive of the kind. */
  readonly id?: string | undefined
  readonly kind?: ArchiveKind | undefined
  readonly key?: Buffer | undefined
}

interface Found {
  readonly folder: Folder
  readonly file: IdentityFile
}

const AHEAD_COUNT = 8

/** Oldest first. The store's URL may also name an archive's own folder. */
export async function findArchives(deps: Deps, store: ObjectStore): Promise<ArchiveIdentity[]> {
  return (await findAll(deps, store)).map(identityOf)
}

/**
 * A sentence for whoever reads one line of a source that has several, or null. Its id is the
 * source's if it is the first, so to name it is not always to choose it.
 */
export async function warningOfLines(
  deps: Deps,
  store: ObjectStore,
  { id, kind }: ArchiveIdentity,
): Promise<string | null> {
  const others = (await findLines(deps, store, sourceIdOf(id))).filter((other) => other !== id)
  if (others.length === 0) return null
  const texts = others.map(async (other) => {
    // Damage in another archive must not stand in the way of this one.
    const file = await readIdentity(new Folder(deps, store, `${other}/`)).catch(() => null)
    return file === null ? other : `${other} (${beginningOf(file)})`
  })
  return `This reads the archive ${id}. The ${kind} has other histories in ${(await Promise.all(texts)).join(', ')}`
}

/** The ids of a source's lines, the newest first. */
export async function findLines(
  deps: Deps,
  store: ObjectStore,
  sourceId: string,
): Promise<string[]> {
  try {
    const folders = await new Folder(deps, store, '').folders()
    return lineNumbersOf(sourceId, folders).map((number) => lineId(sourceId, number))
  } catch (error) {
    // Keys may be valid for the first line's folder alone. They can have begun no other.
    if (error instanceof ObjectStoreError && error.code === 'DENIED') return [sourceId]
    throw error
  }
}

/** Null if the folder has no `archive.json`. */
export async function readIdentity(folder: Folder): Promise<IdentityFile | null> {
  const bytes = await folder.get(IDENTITY, { position: 0, sizeBytes: IDENTITY_BYTES_MAX })
  return bytes === null ? null : decodeIdentity(bytes, folder.pathOf(IDENTITY))
}

export async function openArchive(
  deps: Deps,
  store: ObjectStore,
  { id, kind, key }: ReaderOptions,
): Promise<Archive> {
  // Damage in another archive must not stand in the way of one that is named.
  const isNamed = id !== undefined && isArchiveId(id)
  const named = isNamed ? await findIn(new Folder(deps, store, `${id}/`)) : null
  const all = named === null ? await findAll(deps, store) : [named]
  const fitting = all.filter(
    ({ file }) => file.id === (id ?? file.id) && file.kind === (kind ?? file.kind),
  )
  const [only] = fitting
  if (only !== undefined && fitting.length === 1) return unlock(only, key)
  if (only !== undefined) {
    const message = `Cannot tell which archive at ${store.url} is meant: there are ${listOf(fitting)}`
    throw new ArchiveError('AMBIGUOUS', message)
  }
  const wanted = `${id === undefined ? '' : ` ${JSON.stringify(id)}`}${kind === undefined ? '' : ` of a ${kind}`}`
  const others = all.length === 0 ? '' : `, only ${listOf(all)}`
  throw new ArchiveError('NO_ARCHIVE', `There is no archive${wanted} at ${store.url}${others}`)
}

/** Throws NO_KEY or WRONG_KEY unless `key` is exactly what the archive was begun with. */
export function unlock(found: Found, key: Buffer | undefined): Archive {
  const { folder, file } = found
  const cipher = key === undefined ? null : new Cipher(key, file.id, folder.deps.entropy)
  if ((cipher?.keyCheck ?? null) === file.keyCheck) {
    return { folder, identity: identityOf(found), cipher }
  }
  const start = `Cannot open the archive ${file.id} at ${folder.store.url}`
  if (cipher === null) {
    throw new ArchiveError('NO_KEY', `${start}: it is encrypted, and no encryption key is set`)
  }
  // A reader refuses too: who sets a key trusts that nobody without it has written the archive.
  const reason =
    file.keyCheck === null
      ? 'an encryption key is set, but the archive was begun without one'
      : 'it is encrypted with another key'
  throw new ArchiveError('WRONG_KEY', `${start}: ${reason}`)
}

async function findAll(deps: Deps, store: ObjectStore): Promise<Found[]> {
  const top = new Folder(deps, store, '')
  const file = await readIdentity(top)
  if (file !== null) return [{ folder: top, file }]
  const names = (await top.folders()).filter(isArchiveId)
  const folders = names.map((name) => new Folder(deps, store, `${name}/`))
  if (names.includes(BASES.slice(0, -1))) folders.push(top)
  const all: Found[] = []
  for await (const found of ahead(folders, AHEAD_COUNT, findIn)) if (found !== null) all.push(found)
  return all.toSorted((one, other) => one.file.createdMs - other.file.createdMs)
}

async function findIn(folder: Folder): Promise<Found | null> {
  let file = await readIdentity(folder)
  if (file === null && (await listPoints(folder, BASES).next()).done !== true) {
    // Points are written after it, so either the archive has just been begun, or it is lost.
    file = await readIdentity(folder)
    if (file === null) throw missing(folder.pathOf(IDENTITY))
  }
  return file === null ? null : { folder, file }
}

function identityOf({ file: { keyCheck, ...rest } }: Found): ArchiveIdentity {
  return { ...rest, isEncrypted: keyCheck !== null }
}

function listOf(all: readonly Found[]): string {
  return all.map(({ file }) => `${file.id} (of a ${file.kind}, ${beginningOf(file)})`).join(', ')
}

/** When and why an archive was begun, for people. */
export function beginningOf({
  createdMs,
  forkCause,
}: Omit<ArchiveIdentity, 'isEncrypted'>): string {
  return `begun ${isoTime(createdMs)}${forkCause ? ` because ${clauseOf(forkCause)}` : ''}`
}
