/**
 * Decrypts password-protected keys and PKCS12 files, and verifies a PKCS12 file's MAC (RFC 7292,
 * RFC 8018).
 */
import { createDecipheriv, createHmac, getCipherInfo, hash, pbkdf2Sync } from 'node:crypto'
import type Forge from 'node-forge'
import { loadPackage } from '#foundation/base'
import type { Asn1 } from '../asn1.ts'
import { KeyStoreError, utf16BigEndian } from './store.ts'

const PBES2 = '1.2.840.113549.1.5.13'
const SEQUENCE = 0x30

/** The identifiers of hashes, and of the HMACs that use them. */
const HASHES = {
  '1.3.14.3.2.26': 'sha1',
  '2.16.840.1.101.3.4.2.1': 'sha256',
  '2.16.840.1.101.3.4.2.2': 'sha384',
  '2.16.840.1.101.3.4.2.3': 'sha512',
  '1.2.840.113549.2.7': 'sha1',
  '1.2.840.113549.2.9': 'sha256',
  '1.2.840.113549.2.10': 'sha384',
  '1.2.840.113549.2.11': 'sha512',
}
const PBES2_CIPHERS = {
  '2.16.840.1.101.3.4.1.2': 'aes-128-cbc',
  '2.16.840.1.101.3.4.1.22': 'aes-192-cbc',
  '2.16.840.1.101.3.4.1.42': 'aes-256-cbc',
  '1.3.14.3.2.7': 'des-cbc',
  '1.2.840.113549.3.7': 'des-ede3-cbc',
}
/** What Java 8 and OpenSSL 1 write. */
const OLD_CIPHERS = {
  '1.2.840.113549.1.12.1.1': { cipher: 'rc4', keyBytes: 16 },
  '1.2.840.113549.1.12.1.2': { cipher: 'rc4', keyBytes: 5 },
  '1.2.840.113549.1.12.1.3': { cipher: 'des-ede3-cbc', keyBytes: 24 },
  '1.2.840.113549.1.12.1.4': { cipher: 'des-ede-cbc', keyBytes: 16 },
  '1.2.840.113549.1.12.1.5': { cipher: 'rc2', keyBytes: 16 },
  '1.2.840.113549.1.12.1.6': { cipher: 'rc2', keyBytes: 5 },
}
/** PBES1. The first is the default of `openssl pkcs8` before OpenSSL 1.1. */
const PBES1_SCHEMES: Readonly<Record<string, { cipher: string; hashName: string }>> = {
  '1.2.840.113549.1.5.3': { cipher: 'des-cbc', hashName: 'md5' },
  '1.2.840.113549.1.5.6': { cipher: 'rc2', hashName: 'md5' },
  '1.2.840.113549.1.5.10': { cipher: 'des-cbc', hashName: 'sha1' },
  '1.2.840.113549.1.5.11': { cipher: 'rc2', hashName: 'sha1' },
}
const DES_KEY_BYTES = 8
const PURPOSES = { key: 1, iv: 2, mac: 3 }

interface Derivation {
  readonly hashName: string
  readonly password: string
  readonly salt: Buffer
  readonly iterations: number
}

export function hasValidMac(mac: Asn1, content: Buffer, password: string): boolean {
  const hashName = known(HASHES, mac.child(0).child(0))
  const expected = mac.child(0).child(1).octets
  const iterations = mac.children[2]?.integer ?? 1
  const derivation = { hashName, password, salt: mac.child(1).octets, iterations }
  const key = derive(derivation, PURPOSES.mac, expected.length)
  return createHmac(hashName, key).update(content).digest().equals(expected)
}

export function decrypt(algorithm: Asn1, data: Buffer, password: string): Buffer {
  const parameters = algorithm.child(1)
  if (algorithm.child(0).oid === PBES2) return decryptPbes2(parameters, data, password)
  const pbes1 = PBES1_SCHEMES[algorithm.child(0).oid]
  if (pbes1 !== undefined) {
    const [salt, iterations] = [parameters.child(0).octets, parameters.child(1).integer]
    const derived = pbkdf1({ hashName: pbes1.hashName, password, salt, iterations })
    return decipher(pbes1.cipher, derived.subarray(0, 8), derived.subarray(8, 16), data)
  }
  const { cipher, keyBytes } = known(OLD_CIPHERS, algorithm)
  const [salt, iterations] = [parameters.child(0).octets, parameters.child(1).integer]
  const derivation = { hashName: 'sha1', password, salt, iterations }
  const key = derive(derivation, PURPOSES.key, keyBytes)
  const iv = derive(derivation, PURPOSES.iv, 8)
  return decipher(cipher, key, iv, data)
}

/** @param header the cipher and IV of a PEM key's DEK-Info (RFC 1423). The IV is also the salt. */
export function decryptTraditional(header: string, data: Buffer, password: string): Buffer {
  const [cipher = '', hex = ''] = header.split(',')
  if (cipher !== 'DES-CBC') throw unsupported(cipher)
  const iv = Buffer.from(hex, 'hex')
  const derived = pbkdf1({ hashName: 'md5', password, salt: iv, iterations: 1 })
  return decipher('des-cbc', derived.subarray(0, DES_KEY_BYTES), iv, data)
}

function decryptPbes2(parameters: Asn1, data: Buffer, password: string): Buffer {
  const [pbkdf2, scheme] = [parameters.child(0).child(1), parameters.child(1)]
  const hmac = pbkdf2.children.find(({ tag }) => tag === SEQUENCE)
  const hashName = hmac === undefined ? 'sha1' : known(HASHES, hmac)
  const cipher = known(PBES2_CIPHERS, scheme)
  const [salt, iterations] = [pbkdf2.child(0).octets, pbkdf2.child(1).integer]
  const keyBytes = getCipherInfo(cipher)?.keyLength ?? DES_KEY_BYTES
  const key = pbkdf2Sync(password, salt, iterations, keyBytes, hashName)
  return decipher(cipher, key, scheme.child(1).octets, data)
}

/** Node's OpenSSL has RC2, RC4 and DES only behind a command line flag. */
function decipher(name: string, key: Buffer, iv: Buffer, data: Buffer): Buffer {
  if (name === 'rc2') return decipherRc2(key, iv, data)
  if (name === 'rc4') return decipherRc4(key, data)
  // Triple DES with three equal keys is DES.
  if (name === 'des-cbc') return decipher('des-ede3-cbc', Buffer.concat([key, key, key]), iv, data)
  const cipher = createDecipheriv(name, key, iv)
  return Buffer.concat([cipher.update(data), cipher.final()])
}

function decipherRc2(key: Buffer, iv: Buffer, data: Buffer): Buffer {
  const { rc2, util } = loadPackage('node-forge') as typeof Forge
  const cipher = rc2.createDecryptionCipher(key.toString('latin1'), key.length * 8)
  cipher.start(iv.toString('latin1'))
  cipher.update(util.createBuffer(data.toString('latin1')))
  cipher.finish()
  return Buffer.from(cipher.output.getBytes(), 'latin1')
}

function decipherRc4(key: Buffer, data: Buffer): Buffer {
  const state = Buffer.from(Array.from({ length: 256 }, (_, index) => index))
  let other = 0
  /** Moves `other` on, swaps the two entries, and returns their sum. */
  const mix = (index: number, addend: number): number => {
    const first = state.readUInt8(index)
    other = (other + first + addend) & 0xff
    const second = state.readUInt8(other)
    state[index] = second
    state[other] = first
    return (first + second) & 0xff
  }
  for (let index = 0; index < state.length; index++) mix(index, key.readUInt8(index % key.length))
  other = 0
  return Buffer.from(data.map((byte, index) => byte ^ state.readUInt8(mix((index + 1) & 0xff, 0))))
}

/** RFC 8018, section 5.1. */
function pbkdf1({ hashName, password, salt, iterations }: Derivation): Buffer {
  let digest: Buffer = Buffer.concat([Buffer.from(password), salt])
  for (let round = 0; round < iterations; round++) digest = hash(hashName, digest, 'buffer')
  return digest
}

/** The key derivation of RFC 7292, appendix B.2. */
function derive(derivation: Derivation, purpose: number, sizeBytes: number): Buffer {
  const { hashName, password, salt, iterations } = derivation
  const blockBytes = hashName === 'sha384' || hashName === 'sha512' ? 128 : 64
  const fillBlocks = (bytes: Buffer): Buffer =>
    Buffer.alloc(Math.ceil(bytes.length / blockBytes) * blockBytes, bytes)
  const input = Buffer.concat([fillBlocks(salt), fillBlocks(utf16BigEndian(`${password}\0`))])
  let output = Buffer.alloc(0)
  while (output.length < sizeBytes) {
    const digest = hash(
      hashName,
      Buffer.concat([Buffer.alloc(blockBytes, purpose), input]),
      'buffer',
    )
    // Node returns a string faster than a new buffer, and there can be 100,000 rounds.
    for (let round = 1; round < iterations; round++) digest.write(hash(hashName, digest), 'hex')
    output = Buffer.concat([output, digest])
    // Add the repeated digest plus one to each block of the input, as big-endian numbers.
    const addend = fillBlocks(digest)
    for (let start = 0; start < input.length; start += blockBytes) {
      for (let index = blockBytes - 1, carry = 1; index >= 0; index--, carry >>= 8) {
        carry += input.readUInt8(start + index) + addend.readUInt8(index)
        input[start + index] = carry & 0xff
      }
    }
  }
  return output.subarray(0, sizeBytes)
}

function known<T>(table: Readonly<Record<string, T>>, algorithm: Asn1): T {
  const { oid } = algorithm.child(0)
  const found = table[oid]
  if (found !== undefined) return found
  throw unsupported(oid)
}

function unsupported(algorithm: string): KeyStoreError {
  return new KeyStoreError(
    `its algorithm ${algorithm} is not supported; convert it to PEM with AES, with openssl and its legacy provider`,
  )
}
