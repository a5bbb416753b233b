/**
 * The envelope around the body of a stored point or claim: a magic number and the version before
 * the body, and a checksum after it. The body is compressed, then encrypted if there is a key.
 */
import { deflateRawSync, inflateRawSync } from 'node:zlib'
import { crc32c } from '#foundation/base'
import { ArchiveError, damaged } from '../errors.ts'
import type { Cipher } from './cipher.ts'
import { FORMAT_VERSION, newerVersion } from './identity.ts'

const MAGIC = Buffer.from('HWAR')
const HEAD_BYTES = MAGIC.length + 2
const CRC_BYTES = 4
/** About twenty million extents. */
const BODY_BYTES_MAX = 512 * 1024 * 1024
/** Leaves room for a body that compression makes larger. */
export const OBJECT_BYTES_MAX = BODY_BYTES_MAX + 1024 * 1024

interface Owner {
  readonly identity: { readonly id: string }
  readonly cipher: Cipher | null
}

/** Covers the name too, so that an object under another name, or in another archive, is damaged. */
function checksumOf({ identity }: Owner, key: string, bytes: Buffer): number {
  return crc32c(bytes, 0, bytes.length - CRC_BYTES, crc32c(Buffer.from(`${identity.id}/${key}`)))
}

export function wrap(owner: Owner, key: string, body: Buffer): Buffer {
  if (body.length > BODY_BYTES_MAX) {
    const message = `Cannot write ${key} of ${body.length} bytes: allowed are ${BODY_BYTES_MAX}`
    throw new ArchiveError('INVALID', message)
  }
  // Much of a body is checksums, so higher levels take longer and gain little.
  const compressed = deflateRawSync(body, { level: 1 })
  const stored = owner.cipher?.seal(key, HEAD_BYTES, compressed) ?? [compressed]
  const bytes = Buffer.concat([MAGIC, Buffer.alloc(2), ...stored, Buffer.alloc(CRC_BYTES)])
  bytes.writeUInt16BE(FORMAT_VERSION, MAGIC.length)
  bytes.writeUInt32BE(checksumOf(owner, key, bytes), bytes.length - CRC_BYTES)
  return bytes
}

/** @param path the key in the store, for errors */
export function unwrap(owner: Owner, key: string, path: string, bytes: Buffer): Buffer {
  if (bytes.length < HEAD_BYTES + CRC_BYTES) throw damaged(path, 'it is cut short')
  if (bytes.readUInt32BE(bytes.length - CRC_BYTES) !== checksumOf(owner, key, bytes)) {
    throw damaged(path, 'its checksum is wrong')
  }
  const version = bytes.readUInt16BE(MAGIC.length)
  if (!bytes.subarray(0, MAGIC.length).equals(MAGIC) || version === 0) {
    throw damaged(path, 'it does not begin as an object of an archive does')
  }
  if (version > FORMAT_VERSION) throw newerVersion(path, version)
  const stored = bytes.subarray(HEAD_BYTES, -CRC_BYTES)
  const compressed = owner.cipher === null ? stored : owner.cipher.open(key, HEAD_BYTES, stored)
  if (compressed === null) throw damaged(path, "it was not written with the archive's key")
  try {
    return inflateRawSync(compressed, { maxOutputLength: BODY_BYTES_MAX })
  } catch (error) {
    throw damaged(path, `it cannot be decompressed (${(error as Error).message})`)
  }
}
