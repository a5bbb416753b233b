/**
 * Reads PEM (RFC 7468). It skips text between the blocks, such as "Bag Attributes". Inside a block
 * it accepts any white space, because a value in a properties file has lost its line ends.
 */
import { createPrivateKey } from 'node:crypto'
import type { KeyObject } from 'node:crypto'
import { Asn1 } from '../asn1.ts'
import { decrypt, decryptTraditional } from './password-ciphers.ts'
import { KeyStoreError } from './store.ts'
import type { Store } from './store.ts'

const BLOCK = /-----BEGIN ([A-Z\d ]+)-----(.*?)-----END \1-----/gs
/** The headers of a key in OpenSSL's traditional encryption. The IV has 16 or 8 bytes. */
const ENCRYPTION =
  /Proc-Type:\s*4,ENCRYPTED\s*DEK-Info:\s*((?:DES|BF|RC2|IDEA|CAST5)[\w-]*,\w{16}|[\w-]+,\w{32})/

export function readPem(text: string): Store {
  // Environment variables often hold the two characters \n in place of a line end.
  const blocks = [...text.replaceAll(/\\[rn]/g, '\n').matchAll(BLOCK)]
  if (blocks.length !== text.split('-----BEGIN ').length - 1) {
    throw new KeyStoreError(
      'a PEM block has no END line. In a properties file, each line of a value but the last must end in a backslash',
    )
  }
  const keys: Store['keys'] = []
  const certificates: Buffer[] = []
  for (const [, label = '', body = ''] of blocks) {
    if (label === 'CERTIFICATE') certificates.push(new Asn1(Buffer.from(body, 'base64')).encoded)
    if (label.endsWith('PRIVATE KEY')) {
      keys.push((password) => openKey(label, body, password))
    }
  }
  return { keys, certificates, trusted: certificates }
}

function openKey(label: string, body: string, passphrase: string): KeyObject {
  const cipher = ENCRYPTION.exec(body)?.[1]
  const base64 = body.replace(ENCRYPTION, '').replaceAll(/\s/g, '')
  try {
    return createPrivateKey({ key: wrapKey(label, base64, cipher), passphrase })
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ERR_OSSL_EVP_UNSUPPORTED') throw error
  }
  // Node's OpenSSL lacks the old ciphers, which Java still reads and writes.
  const data = Buffer.from(base64, 'base64')
  if (cipher !== undefined) {
    const plain = decryptTraditional(cipher, data, passphrase)
    return createPrivateKey(wrapKey(label, plain.toString('base64')))
  }
  const info = new Asn1(data)
  const key = decrypt(info.child(0), info.child(1).octets, passphrase)
  return createPrivateKey({ key, format: 'der', type: 'pkcs8' })
}

/** Restores the line ends that OpenSSL needs. */
function wrapKey(label: string, base64: string, cipher?: string): string {
  const headers = cipher === undefined ? [] : ['Proc-Type: 4,ENCRYPTED', `DEK-Info: ${cipher}`, '']
  const lines = base64.match(/.{1,64}/g) ?? []
  return [`-----BEGIN ${label}-----`, ...headers, ...lines, `-----END ${label}-----`].join('\n')
}
