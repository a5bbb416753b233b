/**
 * The type of a decoded key store or trust store, and the error and helpers that the readers of all
 * formats share.
 */
import type { KeyObject } from 'node:crypto'

/** The content of a key store or trust store, whatever its format. Certificates are in DER. */
export interface Store {
  /** Each function decrypts one private key, and throws if the password is wrong. */
  readonly keys: ((password: string) => KeyObject)[]
  readonly certificates: Buffer[]
  /** The certificates that count when the file is used as a trust store. */
  readonly trusted: Buffer[]
}

/** Why a store cannot be read. The message completes "Cannot read the store:". */
export class KeyStoreError extends Error {}

export const WRONG_PASSWORD = 'the store password is wrong or missing, or the file is damaged'

/** A password as JKS and PKCS12 hash it. */
export function utf16BigEndian(password: string): Buffer {
  return Buffer.from(password, 'utf16le').swap16()
}
