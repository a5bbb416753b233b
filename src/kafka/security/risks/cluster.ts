/** Runs the security checks on the information that a client can get from any Kafka broker. */
import { isoTime } from '#foundation/base'
import { BrokerSettings, planListeners } from '#kafka/metadata'
import { imageOf } from '../acls/acl.ts'
import type { Acl } from '../acls/acl.ts'
import { certificateFacts } from '../tls/certificate-facts.ts'
import { accessRisks, uselessAclRisks } from './access.ts'
import { listenerRisks } from './listeners.ts'
import { withEvidence } from './risk.ts'
import type { Risk } from './risk.ts'

export interface SecurityFacts {
  readonly brokers: readonly BrokerSecurity[]
  /** Null without an authorizer, or if they could not be read. */
  readonly acls: readonly Acl[] | null
}

export interface BrokerSecurity {
  readonly id: number
  /** The keys that are not at their default. */
  readonly properties: ReadonlyMap<string, string>
  readonly certificates: readonly SeenCertificate[]
}

/** The certificate that a listener showed in a handshake. */
export function shownCertificate(listener: string, der: Buffer): SeenCertificate {
  return { ...certificateFacts(der), listener, store: 'keystore', key: 'ssl.keystore.location' }
}

export function clusterRisks(
  { brokers, acls }: SecurityFacts,
  topics: readonly string[],
  nowMs: number,
): Risk[] {
  const image = acls && imageOf(acls)
  const risks = brokers.flatMap(({ id, properties, certificates }) => {
    const settings = new BrokerSettings(properties)
    const { plan } = planListeners(settings)
    const own = [
      ...certificateRisks(certificates, nowMs),
      ...listenerRisks(plan.listeners, settings),
    ]
    return [
      ...own.map((it) => ({ ...it, evidence: it.evidence.map((line) => `broker ${id}: ${line}`) })),
      ...(image === null ? [] : accessRisks(plan, settings, image, topics)),
    ]
  })
  return [...merged(risks), ...uselessAclRisks(acls ?? [])]
}

/** Joins the evidence of brokers that have the same problem. */
function merged(risks: readonly Risk[]): Iterable<Risk> {
  const byKind = new Map<string, Risk>()
  for (const risk of risks) {
    const kind = `${risk.check} ${risk.severity}`
    const evidence = new Set([...(byKind.get(kind)?.evidence ?? []), ...risk.evidence])
    byKind.set(kind, { ...risk, evidence: [...evidence] })
  }
  return byKind.values()
}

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
