/**
 * The handle of an open archive (its folder, identity and encryption key), and the functions with
 * which readers and writers store and load its points and claims.
 */
import { missing } from './errors.ts'
import type { Folder } from './folder.ts'
import { readClaim, readPoint } from './format/bodies.ts'
import type { Claim, PointBody } from './format/bodies.ts'
import type { Cipher } from './format/cipher.ts'
import { OBJECT_BYTES_MAX, unwrap, wrap } from './format/envelope.ts'
import { decode } from './format/fields.ts'
import type { ArchiveIdentity } from './format/identity.ts'
import { CLAIMS } from './format/names.ts'
import type { PointName } from './format/names.ts'

export interface Archive {
  readonly folder: Folder
  readonly identity: ArchiveIdentity
  /** Null if the archive is not encrypted. */
  readonly cipher: Cipher | null
}

/** Writes a point or a claim, and returns its stored size. */
export async function putBody(archive: Archive, key: string, body: Buffer): Promise<number> {
  const bytes = wrap(archive, key, body)
  await archive.folder.put(key, [bytes])
  return bytes.length
}

/** Rejects with MISSING, DAMAGED or NEWER_VERSION. */
export async function getClaim(archive: Archive, run: string): Promise<Claim> {
  const key = CLAIMS + run
  const path = archive.folder.pathOf(key)
  return decode(unwrap(archive, key, path, await getObject(archive, key)), path, readClaim)
}

/** Rejects with MISSING, DAMAGED or NEWER_VERSION. */
export async function getPoint(archive: Archive, name: PointName): Promise<PointBody> {
  return decodePoint(archive, name, await getObject(archive, name.key))
}

/** The first half of {@link getPoint}. The range bounds the memory that a foreign object can take. */
export async function getObject({ folder }: Archive, key: string): Promise<Buffer> {
  const bytes = await folder.get(key, { position: 0, sizeBytes: OBJECT_BYTES_MAX })
  if (bytes === null) throw missing(folder.pathOf(key))
  return bytes
}

/** The second half of {@link getPoint}. */
export function decodePoint(archive: Archive, name: PointName, bytes: Buffer): PointBody {
  const path = archive.folder.pathOf(name.key)
  return decode(unwrap(archive, name.key, path, bytes), path, (fields) => readPoint(fields, name))
}
