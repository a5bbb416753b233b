/**
 * Makes a CA and the certificates that it signs (RFC 5280). Node.js generates the keys, and
 * node-forge builds the certificates. The keys are RSA, the only kind that node-forge signs with.
 */
import { generateKeyPair, randomBytes } from 'node:crypto'
import type { X509Certificate } from 'node:crypto'
import { isIP } from 'node:net'
import { promisify } from 'node:util'
import forge from 'node-forge'

/** A private key (PKCS#8, the only form that Java reads) and its certificate, both in PEM. */
export interface Identity {
  readonly key: string
  readonly certificate: string
}

export interface CertificateRequest {
  /** The subject is `CN=<name>`. */
  readonly name: string
  readonly days: number
  /** When the days begin. Default: now. */
  readonly nowMs?: number
  /** A node's host names and IP addresses. Without any, only a client can use the certificate. */
  readonly hosts?: readonly string[]
}

const { pki } = forge
const KEY_BITS = 2048
export const DAY_MS = 86_400_000
/** A new certificate must also be valid on a machine whose clock is behind. */
const BACKDATE_MS = 3_600_000
/** The tags of GeneralName (RFC 5280, 4.2.1.6). */
const DNS_NAME = 2
const IP_ADDRESS = 7

export function makeCa(request: Omit<CertificateRequest, 'hosts'>): Promise<Identity> {
  return makeIdentity(null, request, [
    { name: 'basicConstraints', critical: true, cA: true, pathLenConstraint: 0 },
    { name: 'keyUsage', critical: true, keyCertSign: true, cRLSign: true },
  ])
}

export function issueCertificate(ca: Identity, request: CertificateRequest): Promise<Identity> {
  const altNames = (request.hosts ?? []).map((host) =>
    isIP(host) === 0 ? { type: DNS_NAME, value: host } : { type: IP_ADDRESS, ip: host },
  )
  const isNode = altNames.length > 0
  return makeIdentity(ca, request, [
    { name: 'basicConstraints', critical: true, cA: false },
    { name: 'keyUsage', critical: true, digitalSignature: true, keyEncipherment: true },
    // A node is also a client of the other nodes.
    { name: 'extKeyUsage', clientAuth: true, serverAuth: isNode },
    ...(isNode ? [{ name: 'subjectAltName', altNames }] : []),
  ])
}

/** The `hosts` that a certificate was issued for. */
export function hostsOf({ subjectAltName = '' }: X509Certificate): string[] {
  return Array.from(subjectAltName.matchAll(/(?:DNS|IP Address):([^,]+)/g), ([, host = '']) => host)
}

/** The text of a PEM key store. It is one file, so key and certificate are replaced together. */
export function keyStoreText({ key, certificate }: Identity): string {
  return key + certificate
}

/** Without a CA, the certificate is self-signed. */
async function makeIdentity(
  ca: Identity | null,
  { name, days, nowMs = Date.now() }: CertificateRequest,
  extensions: readonly object[],
): Promise<Identity> {
  const { publicKey, privateKey: key } = await promisify(generateKeyPair)('rsa', {
    modulusLength: KEY_BITS,
    publicKeyEncoding: { format: 'pem', type: 'spki' },
    privateKeyEncoding: { format: 'pem', type: 'pkcs8' },
  })
  const certificate = pki.createCertificate()
  const issuer = ca === null ? certificate : pki.certificateFromPem(ca.certificate)
  certificate.publicKey = pki.publicKeyFromPem(publicKey)
  // The first byte keeps the number positive and without leading zeros, as strict parsers require.
  certificate.serialNumber = `01${randomBytes(15).toString('hex')}`
  certificate.validity.notBefore = new Date(nowMs - BACKDATE_MS)
  certificate.validity.notAfter = new Date(nowMs + days * DAY_MS)
  certificate.setSubject([{ shortName: 'CN', value: name }])
  certificate.setIssuer(issuer.subject.attributes)
  const keyIdentifier = issuer.generateSubjectKeyIdentifier().getBytes()
  certificate.setExtensions([
    ...extensions,
    { name: 'subjectKeyIdentifier' },
    { name: 'authorityKeyIdentifier', keyIdentifier },
  ])
  certificate.sign(pki.privateKeyFromPem(ca?.key ?? key), forge.md.sha256.create())
  return { key, certificate: pki.certificateToPem(certificate).replaceAll('\r\n', '\n') }
}
