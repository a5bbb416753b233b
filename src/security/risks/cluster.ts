/** Applies the checks to what a client can learn about any Kafka broker. */
import { BrokerSettings, planListeners } from '../../metadata/index.ts'
import { imageOf } from '../acls/acl.ts'
import type { Acl } from '../acls/acl.ts'
import { certificateFacts } from '../tls/certificate-facts.ts'
import { accessRisks, uselessAclRisks } from './access.ts'
import { certificateRisks } from './certificates.ts'
import type { SeenCertificate } from './certificates.ts'
import { listenerRisks } from './listeners.ts'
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
