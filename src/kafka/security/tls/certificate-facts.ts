/**
 * Extracts a certificate's subject, alternative names and validity period. Checks that it is valid
 * now, and that it may replace a listener's current certificate.
 */
import { X509Certificate } from 'node:crypto'
import { subjectOf } from './subject.ts'

export interface CertificateFacts {
  /** In Java's spelling. */
  readonly subject: string
  /** Such as `DNS:localhost`. */
  readonly alternativeNames: readonly string[]
  readonly serialNumber: string
  readonly notBeforeMs: number
  readonly notAfterMs: number
}

export function certificateFacts(pemOrDer: string | Buffer): CertificateFacts {
  const { raw, subjectAltName, serialNumber, validFrom, validTo } = new X509Certificate(pemOrDer)
  return {
    subject: subjectOf(raw),
    alternativeNames: subjectAltName?.split(', ') ?? [],
    serialNumber,
    notBeforeMs: Date.parse(validFrom),
    notAfterMs: Date.parse(validTo),
  }
}

/** Why the certificate is not valid at this time, or null. */
export function validityProblem(facts: CertificateFacts, nowMs: number): string | null {
  const { subject, notBeforeMs, notAfterMs } = facts
  if (notBeforeMs <= nowMs && nowMs <= notAfterMs) return null
  const [from, to] = [notBeforeMs, notAfterMs].map((ms) => new Date(ms).toISOString())
  return `the certificate ${subject} is valid only from ${from} to ${to}`
}

/**
 * Why `next` must not replace `current` on a running listener, or null. The subject is the node's
 * principal, and clients check the alternative names (SslFactory in Apache Kafka).
 */
export function replacementProblem(
  current: CertificateFacts,
  next: CertificateFacts,
  allows: { readonly otherSubject: boolean; readonly fewerNames: boolean },
): string | null {
  if (!allows.otherSubject && next.subject !== current.subject) {
    return `the subject would change from ${current.subject} to ${next.subject} (see ssl.allow.dn.changes)`
  }
  const lost = current.alternativeNames.filter((name) => !next.alternativeNames.includes(name))
  if (allows.fewerNames || lost.length === 0) return null
  return `the new certificate lacks the names ${lost.join(', ')} (see ssl.allow.san.changes)`
}
