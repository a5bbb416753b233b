/**
 * Decides which client certificates a TLS server trusts. As in Java, each certificate of the trust
 * store counts, even if it is not a root. OpenSSL wants a root, and Node's `tls.Server` ignores the
 * option that changes that (`allowPartialTrustChain`). So an intermediate CA is marked as trusted,
 * and a client's own certificate is looked up here.
 */
import type { X509Certificate } from 'node:crypto'
import { imitatesNode } from '#foundation/base'

/** The extended key usage clientAuth (RFC 5280, 4.2.1.12). */
const CLIENT_AUTH = '1.3.6.1.5.5.7.3.2'
/** What `openssl x509 -addtrust clientAuth` appends to a certificate: that usage, in two sequences. */
const TRUSTED_FOR_CLIENTS = Buffer.from('300c300a06082b06010505070302', 'hex')

export class ClientTrust {
  /** For the server's option `ca`. */
  readonly ca: string[]
  /** When a certificate of the store next begins or ends. From then on, `ca` is out of date. */
  readonly untilMs: number
  /** The certificates whose issuer is not in the store. OpenSSL refuses a client that shows one. */
  readonly #pinned: readonly X509Certificate[]

  constructor(trusted: readonly string[], nowMs: number) {
    const crypto = process.getBuiltinModule('node:crypto')
    const store = trusted.map((pem) => new crypto.X509Certificate(pem))
    this.ca = store.map((it) => {
      // OpenSSL checks neither the dates nor the usage of a marked certificate.
      const isMarked = it.ca && !it.checkIssued(it) && problemOf(it, nowMs) === null
      // Bun and Deno have no OpenSSL, and need no mark.
      return isMarked && !imitatesNode() ? markedAsTrusted(it) : it.toString()
    })
    this.untilMs = Math.min(...store.flatMap(validityOf).filter((timeMs) => timeMs > nowMs))
    this.#pinned = store.filter((it) => !store.some((issuer) => it.checkIssued(issuer)))
  }

  get hasPinned(): boolean {
    return this.#pinned.length > 0
  }

  /**
   * Why a client's certificate is refused, as one of OpenSSL's codes; null if it is trusted.
   *
   * @param verdict OpenSSL's code for the certificate's chain, or null if it has accepted that
   */
  refusalOf(certificate: X509Certificate, verdict: string | null, nowMs: number): string | null {
    if (verdict === null) return null
    const isPinned = this.#pinned.some(({ raw }) => raw.equals(certificate.raw))
    return isPinned ? problemOf(certificate, nowMs) : verdict
  }
}

function problemOf(certificate: X509Certificate, nowMs: number): string | null {
  const [startMs, endMs] = validityOf(certificate)
  if (nowMs < startMs) return 'CERT_NOT_YET_VALID'
  if (nowMs >= endMs) return 'CERT_HAS_EXPIRED'
  // Despite its name, this lists the extended usages. A certificate without any has all.
  const usages: readonly string[] | undefined = certificate.keyUsage
  return (usages?.includes(CLIENT_AUTH) ?? true) ? null : 'INVALID_PURPOSE'
}

function validityOf({ validFrom, validTo }: X509Certificate): [startMs: number, endMs: number] {
  return [Date.parse(validFrom), Date.parse(validTo)]
}

/** Node's manual lists this type of PEM for the option `ca` of `tls.createSecureContext`. */
function markedAsTrusted({ raw }: X509Certificate): string {
  const text = Buffer.concat([raw, TRUSTED_FOR_CLIENTS]).toString('base64')
  const lines = text.match(/.{1,64}/g)?.join('\n')
  return `-----BEGIN TRUSTED CERTIFICATE-----\n${lines}\n-----END TRUSTED CERTIFICATE-----\n`
}
