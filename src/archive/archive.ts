/** What readers and writers share: an archive's folder, its identity, and its key. */
import { missing } from './errors.ts'
import type { Folder } from './folder.ts'
import type { Cipher } from './format/cipher.ts'
import { OBJECT_BYTES_MAX, unwrap, wrap } from './format/envelope.ts'
import { decode } from './format/fields.ts'
import type { FieldReader } from './format/fields.ts'
import type { ArchiveIdentity } from './format/identity.ts'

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

/** Reads a point or a claim. Rejects with MISSING, DAMAGED or NEWER_VERSION. */
export async function getBody<T>(
  archive: Archive,
  key: string,
  read: (fields: FieldReader) => T,
): Promise<T> {
  return decodeObject(archive, key, await getObject(archive, key), read)
}

/** The first half of {@link getBody}. The range bounds the memory that a foreign object can take. */
export async function getObject({ folder }: Archive, key: string): Promise<Buffer> {
  const bytes = await folder.get(key, { position: 0, sizeBytes: OBJECT_BYTES_MAX })
  if (bytes === null) throw missing(folder.pathOf(key))
  return bytes
}

/** The second half of {@link getBody}. */
export function decodeObject<T>(
  archive: Archive,
  key: string,
  bytes: Buffer,
  read: (fields: FieldReader) => T,
): T {
  const path = archive.folder.pathOf(key)
  return decode(unwrap(archive, key, path, bytes), path, read)
}
