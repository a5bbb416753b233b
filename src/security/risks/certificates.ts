import { isoTime } from '../../base/index.ts'
import { withEvidence } from './risk.ts'
import type { Risk } from './risk.ts'

export interface SeenCertificate {
  readonly listener: string
  readonly store: 'keystore' | 'truststore'
  /** The configuration key that holds or names it. */
  readonly key: string
  readonly subject: string
  readonly notAfterMs: number
}

const SOON_DAYS = 30
const DAY_MS = 86_400_000

export function certificateRisks(certificates: readonly SeenCertificate[], nowMs: number): Risk[] {
  const ending = certificates.filter(({ notAfterMs }) => notAfterMs < nowMs + SOON_DAYS * DAY_MS)
  const expired = ending.filter(({ notAfterMs }) => notAfterMs < nowMs)
  const advice =
    'Put a new certificate where the key points. Highwater loads a changed file without a restart'
  return withEvidence(
    {
      check: 'certificate-expired',
      // An expired CA may be one that nobody uses any more.
      severity: expired.some(({ store }) => store === 'keystore') ? 'critical' : 'warning',
      problem: 'A certificate has expired, so handshakes that need it fail',
      evidence: expired.map(describe),
      advice,
    },
    {
      check: 'certificate-expiring',
      severity: 'warning',
      problem: `A certificate expires within ${SOON_DAYS} days`,
      evidence: ending.filter((it) => !expired.includes(it)).map(describe),
      advice,
    },
  )
}

function describe({ subject, key, listener, notAfterMs }: SeenCertificate): string {
  return `${subject} in ${key} of listener ${listener}, valid until ${isoTime(notAfterMs)}`
}
