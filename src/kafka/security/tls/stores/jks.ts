/** Reads Java's JKS format (JavaKeyStore and KeyProtector in OpenJDK). */
import { createHash, createPrivateKey } from 'node:crypto'
import type { KeyObject } from 'node:crypto'
import { Asn1 } from '../asn1.ts'
import { KeyStoreError, utf16BigEndian, WRONG_PASSWORD } from './store.ts'
import type { Store } from './store.ts'

/** The magic number and version 2. */
export const JKS_HEADER = Buffer.from('feedfeed00000002', 'hex')
const KEY_ENTRY = 1
const SHA1_BYTES = 20
/** The format hashes this constant between the password and the content. */
const CHECKSUM_SALT = Buffer.from('Mighty Aphrodite')

/** As in Java, the checksum is verified only if there is a password. */
export function readJks(file: Buffer, password: string): Store {
  const body = file.subarray(0, -SHA1_BYTES)
  const checksum = sha1(utf16BigEndian(password), CHECKSUM_SALT, body)
  if (password !== '' && !checksum.equals(file.subarray(-SHA1_BYTES))) {
    throw new KeyStoreError(WRONG_PASSWORD)
  }
  let position = JKS_HEADER.length
  const take = (sizeBytes: number): Buffer => body.subarray(position, (position += sizeBytes))
  const int32 = (): number => take(4).readUInt32BE()
  const skipText = (): void => void take(take(2).readUInt16BE())

  const store: Store = { keys: [], certificates: [], trusted: [] }
  for (let entries = int32(); entries > 0; entries--) {
    const hasKey = int32() === KEY_ENTRY
    skipText() // The alias.
    take(8) // The creation time.
    if (hasKey) {
      const encrypted = new Asn1(take(int32())).child(1).octets
      store.keys.push((keyPassword) => decryptKey(encrypted, utf16BigEndian(keyPassword)))
    }
    const chainLength = hasKey ? int32() : 1
    for (let index = 0; index < chainLength; index++) {
      skipText() // The type, always X.509.
      const certificate = take(int32())
      store.certificates.push(certificate)
      if (index === 0) store.trusted.push(certificate)
    }
  }
  return store
}

/** `encrypted` holds a salt, the key XORed with a chain of hashes, and a checksum. */
function decryptKey(encrypted: Buffer, password: Buffer): KeyObject {
  const key = Buffer.from(encrypted.subarray(SHA1_BYTES, -SHA1_BYTES))
  let mask = encrypted.subarray(0, SHA1_BYTES)
  for (const [index, byte] of key.entries()) {
    if (index % SHA1_BYTES === 0) mask = sha1(password, mask)
    key[index] = byte ^ mask.readUInt8(index % SHA1_BYTES)
  }
  if (!sha1(password, key).equals(encrypted.subarray(-SHA1_BYTES))) throw new Error('Bad checksum')
  return createPrivateKey({ key, format: 'der', type: 'pkcs8' })
}

function sha1(...parts: Buffer[]): Buffer {
  return createHash('sha1').update(Buffer.concat(parts)).digest()
}
