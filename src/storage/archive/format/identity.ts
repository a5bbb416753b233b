/**
 * Encodes and decodes `archive.json`, which identifies an archive. The file is plain text, so that
 * people and every version of Highwater can read it.
 */
import { crc32c } from '#foundation/base'
import { ArchiveError, damaged } from '../errors.ts'
import { FORK_CAUSES } from './lines.ts'
import type { ForkCause } from './lines.ts'

export const FORMAT_VERSION = 1
export const IDENTITY_BYTES_MAX = 64 * 1024

export type ArchiveKind = 'cluster' | 'log'

export interface ArchiveIdentity {
  readonly id: string
  readonly kind: ArchiveKind
  readonly createdMs: number
  readonly isEncrypted: boolean
  /** Why this line was begun beside an earlier one. */
  readonly forkCause?: ForkCause | undefined
}

export interface IdentityFile {
  readonly id: string
  readonly kind: ArchiveKind
  readonly createdMs: number
  /** Null if the archive is not encrypted. */
  readonly keyCheck: string | null
  readonly forkCause?: ForkCause | undefined
}

/** An id is also the name of a folder. */
export function isArchiveId(id: string): boolean {
  return /^[\w-][\w.-]{0,199}$/.test(id)
}

export function newerVersion(object: string, version: number): ArchiveError {
  return new ArchiveError(
    'NEWER_VERSION',
    `Cannot read ${object}: it has version ${version} of the archive's format, and this Highwater knows only version ${FORMAT_VERSION}. Use a newer Highwater`,
    object,
  )
}

const ENDING_BYTES = endingOf(Buffer.alloc(0)).length

/** The last field and the closing brace. Every version must end so, to be told from damage. */
function endingOf(head: Buffer): Buffer {
  return Buffer.from(`"checksum": "${crc32c(head).toString(16).padStart(8, '0')}"\n}\n`)
}

export function encodeIdentity({ id, kind, createdMs, keyCheck, forkCause }: IdentityFile): Buffer {
  const fields = { version: FORMAT_VERSION, id, kind, createdMs, keyCheck, forkCause }
  const json = JSON.stringify(fields, null, 2)
  const head = Buffer.from(`${json.slice(0, -'\n}'.length)},\n  `)
  return Buffer.concat([head, endingOf(head)])
}

/** @param object its key in the store, for errors */
export function decodeIdentity(bytes: Buffer, object: string): IdentityFile {
  if (!bytes.subarray(-ENDING_BYTES).equals(endingOf(bytes.subarray(0, -ENDING_BYTES)))) {
    throw damaged(object, 'its checksum is wrong')
  }
  let fields: Record<string, unknown>
  try {
    fields = JSON.parse(bytes.toString()) as Record<string, unknown>
  } catch (error) {
    if (error instanceof SyntaxError) throw damaged(object, 'it is no JSON')
    throw error
  }
  const { version, id, kind, createdMs, keyCheck } = fields
  if (typeof version === 'number' && version > FORMAT_VERSION) throw newerVersion(object, version)
  if (
    version !== FORMAT_VERSION ||
    typeof id !== 'string' ||
    !isArchiveId(id) ||
    (kind !== 'cluster' && kind !== 'log') ||
    typeof createdMs !== 'number' ||
    (keyCheck !== null && typeof keyCheck !== 'string')
  ) {
    throw damaged(object, 'a field is missing or wrong')
  }
  const forkCause = FORK_CAUSES.find((cause) => cause === fields['forkCause'])
  return { id, kind, createdMs, keyCheck, ...(forkCause && { forkCause }) }
}
