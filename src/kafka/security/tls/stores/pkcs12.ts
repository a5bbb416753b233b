/**
 * Reads PKCS12 (RFC 7292). Node's own reader refuses trust stores, the RC2 of Java 8, and a key
 * with a password of its own.
 */
import { createPrivateKey } from 'node:crypto'
import { Asn1 } from '../asn1.ts'
import { decrypt, hasValidMac } from './password-ciphers.ts'
import { KeyStoreError, WRONG_PASSWORD } from './store.ts'
import type { Store } from './store.ts'

const PLAIN_DATA = '1.2.840.113549.1.7.1'
const KEY_BAG = '1.2.840.113549.1.12.10.1.1'
const ENCRYPTED_KEY_BAG = '1.2.840.113549.1.12.10.1.2'
const CERTIFICATE_BAG = '1.2.840.113549.1.12.10.1.3'
/** Java trusts a certificate that has one of these attributes: its own mark, or the id of a key. */
const TRUST_ATTRIBUTES = ['2.16.840.1.113894.746875.1.1', '1.2.840.113549.1.9.21']

export function readPkcs12(file: Buffer, password: string): Store {
  const pfx = new Asn1(file)
  const safes = valueOf(pfx.child(1)).octets
  const mac = pfx.children[2]
  if (mac !== undefined && !hasValidMac(mac, safes, password))
    throw new KeyStoreError(WRONG_PASSWORD)
  const store: Store = { keys: [], certificates: [], trusted: [] }
  for (const safe of new Asn1(safes).children) {
    for (const bag of new Asn1(openSafe(safe, password)).children) addBag(store, bag)
  }
  // OpenSSL does not write Java's mark. A file without keys can only be meant as a trust store.
  return store.keys.length === 0 ? { ...store, trusted: store.certificates } : store
}

function openSafe(safe: Asn1, password: string): Buffer {
  if (safe.child(0).oid === PLAIN_DATA) return valueOf(safe).octets
  const encrypted = valueOf(safe).child(1)
  return decrypt(encrypted.child(1), encrypted.child(2).octets, password)
}

function addBag(store: Store, bag: Asn1): void {
  const type = bag.child(0).oid
  const value = valueOf(bag)
  if (type === KEY_BAG || type === ENCRYPTED_KEY_BAG) {
    store.keys.push((password) => {
      const key =
        type === KEY_BAG ? value.encoded : decrypt(value.child(0), value.child(1).octets, password)
      return createPrivateKey({ key, format: 'der', type: 'pkcs8' })
    })
  } else if (type === CERTIFICATE_BAG) {
    const certificate = valueOf(value).octets
    const attributes = bag.children[2]?.children.map((attribute) => attribute.child(0).oid) ?? []
    store.certificates.push(certificate)
    if (attributes.some((oid) => TRUST_ATTRIBUTES.includes(oid))) store.trusted.push(certificate)
  }
}

/** Most structures of PKCS12 are `SEQUENCE { type OID, [0] value }`. */
function valueOf(typed: Asn1): Asn1 {
  return typed.child(1).child(0)
}
