/** Encryption: AES-256-GCM, with a key of its own for each object, derived by HKDF (RFC 5869). */
import { createCipheriv, createDecipheriv, hkdfSync } from 'node:crypto'
import { writeInt64 } from '#foundation/base'
import type { Entropy } from '#foundation/io'
import { ArchiveError } from '../errors.ts'

const KEY_BYTES = 32
const NONCE_BYTES = 12
const TAG_BYTES = 16
const CHECK_BYTES = 16
/** What encryption adds to a block. */
export const SEAL_BYTES = NONCE_BYTES + TAG_BYTES

/** Reads a key of 32 bytes, written as hex or base64. The error never repeats the text. */
export function parseArchiveKey(text: string): Buffer {
  const trimmed = text.trim()
  if (/^[0-9a-f]{64}$/i.test(trimmed)) return Buffer.from(trimmed, 'hex')
  if (/^[\w+/-]{43}=?$/.test(trimmed)) return Buffer.from(trimmed, 'base64')
  throw new ArchiveError(
    'INVALID',
    `Cannot use an encryption key of ${trimmed.length} characters: allowed are ${KEY_BYTES} bytes as base64 or hex, such as \`openssl rand -base64 ${KEY_BYTES}\` prints`,
  )
}

export class Cipher {
  readonly #key: Buffer
  readonly #archiveId: string
  readonly #entropy: Entropy
  /** Blocks come pack by pack, so one derived key is enough to remember. */
  #last: { readonly object: string; readonly key: Buffer } | null = null

  constructor(key: Uint8Array, archiveId: string, entropy: Entropy) {
    if (key.length !== KEY_BYTES) {
      const message = `Cannot use an encryption key of ${key.length} bytes: allowed are ${KEY_BYTES}`
      throw new ArchiveError('INVALID', message)
    }
    this.#key = Buffer.from(key)
    this.#archiveId = archiveId
    this.#entropy = entropy
  }

  /** Tells a wrong key from damage, and gives nothing of the key away. */
  get keyCheck(): string {
    return this.#derive('key check', CHECK_BYTES).toString('hex')
  }

  /** Returns nonce, ciphertext and tag. They open only at this position of this object. */
  seal(object: string, position: number, bytes: Uint8Array): Buffer[] {
    const nonce = this.#entropy.randomBytes(NONCE_BYTES)
    const cipher = createCipheriv('aes-256-gcm', this.#keyOf(object), nonce)
    cipher.setAAD(int64Of(position))
    const sealed = cipher.update(bytes)
    cipher.final()
    return [nonce, sealed, cipher.getAuthTag()]
  }

  /** Null if the bytes were not sealed for this place with this key. */
  open(object: string, position: number, stored: Buffer): Buffer | null {
    if (stored.length < SEAL_BYTES) return null
    const nonce = stored.subarray(0, NONCE_BYTES)
    const decipher = createDecipheriv('aes-256-gcm', this.#keyOf(object), nonce)
    decipher.setAAD(int64Of(position))
    decipher.setAuthTag(stored.subarray(-TAG_BYTES))
    const bytes = decipher.update(stored.subarray(NONCE_BYTES, -TAG_BYTES))
    try {
      decipher.final()
    } catch {
      return null // The tag is wrong: nothing else fails here, and Node gives the error no code.
    }
    return bytes
  }

  #keyOf(object: string): Buffer {
    if (this.#last?.object !== object) this.#last = { object, key: this.#derive(object, KEY_BYTES) }
    return this.#last.key
  }

  #derive(purpose: string, sizeBytes: number): Buffer {
    const info = `highwater archive ${purpose}`
    return Buffer.from(hkdfSync('sha256', this.#key, this.#archiveId, info, sizeBytes))
  }
}

function int64Of(value: number): Buffer {
  const bytes = Buffer.allocUnsafe(8)
  writeInt64(bytes, value, 0)
  return bytes
}
