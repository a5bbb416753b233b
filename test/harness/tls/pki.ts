/** Certificates for tests (RFC 5280), with P-256 keys. Their dates are relative to now. */
import { generateKeyPairSync, randomBytes, sign, X509Certificate } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { isIPv4 } from 'node:net'
import { join } from 'node:path'
import { der, encodeName } from '../../../src/kafka/security/tls/names.fixture.ts'
import type { Attribute } from '../../../src/kafka/security/tls/names.fixture.ts'
import type { Settings } from '../broker.ts'
import { temporaryFolder } from '../processes.ts'

export interface Identity {
  readonly subject: string
  readonly key: string
  readonly certificate: string
}

export const EXPIRED = { days: -1 }

const hex = (text: string): Buffer => Buffer.from(text, 'hex')
const sequence = (...parts: Buffer[]): Buffer => der(0x30, ...parts)
const extension = (oid: string, ...values: Buffer[]): Buffer =>
  sequence(der(0x06, hex(oid)), der(0x04, sequence(...values)))

const VERSION_3 = hex('a003020102')
const ECDSA_WITH_SHA256 = hex('300a06082a8648ce3d040302')
const IS_CA = extension('551d13', hex('0101ff'))
const ALTERNATIVE_NAMES = '551d11'

/** A root, or with `issuer` an intermediate CA. */
export function makeCa(
  name: string,
  issuer: Identity | null = null,
  { days = 365 } = {},
): Identity {
  return make(issuer, `CN=${name}`, days, IS_CA)
}

export function issue(
  ca: Identity,
  subject: string,
  { days = 365, hosts = ['localhost', '127.0.0.1'] } = {},
): Identity {
  const names = hosts.map((host) =>
    isIPv4(host)
      ? der(0x87, Buffer.from(host.split('.').map(Number)))
      : der(0x82, Buffer.from(host)),
  )
  return make(ca, subject, days, extension(ALTERNATIVE_NAMES, ...names))
}

function make(ca: Identity | null, subject: string, days: number, extensions: Buffer): Identity {
  const { publicKey, privateKey: key } = generateKeyPairSync('ec', {
    namedCurve: 'P-256',
    publicKeyEncoding: { format: 'der', type: 'spki' },
    privateKeyEncoding: { format: 'pem', type: 'pkcs8' },
  })
  const serialNumber = der(0x02, hex('01'), randomBytes(8))
  const fields = sequence(
    VERSION_3,
    serialNumber,
    ECDSA_WITH_SHA256,
    nameOf(ca?.subject ?? subject),
    sequence(inDays(-2), inDays(days)),
    nameOf(subject),
    publicKey,
    der(0xa3, sequence(extensions)),
  )
  const signature = der(0x03, hex('00'), sign('sha256', fields, ca?.key ?? key))
  const certificate = new X509Certificate(sequence(fields, ECDSA_WITH_SHA256, signature))
  return { subject, key, certificate: certificate.toString() }
}

function nameOf(subject: string): Buffer {
  const parts = subject.split(',').map((part) => [part.split('=') as [Attribute[0], string]])
  return encodeName(parts.toReversed())
}

function inDays(days: number): Buffer {
  const time = new Date(Date.now() + days * 86_400_000).toISOString()
  return der(0x18, Buffer.from(time.replaceAll(/[-:T]|\.\d+/g, '')))
}

/** Writes a key store and a trust store in PEM, and returns the settings that name them. */
export function storeFiles(own: Identity, ...trusted: Identity[]): Settings {
  const folder = temporaryFolder('stores')
  const [keyStore, trustStore] = [join(folder, 'own.pem'), join(folder, 'trusted.pem')]
  writeFileSync(keyStore, `${own.key}\n${own.certificate}`)
  writeFileSync(trustStore, trusted.map(({ certificate }) => certificate).join('\n'))
  return {
    'ssl.keystore.type': 'PEM',
    'ssl.keystore.location': keyStore,
    'ssl.truststore.type': 'PEM',
    'ssl.truststore.location': trustStore,
  }
}
