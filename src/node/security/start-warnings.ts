import { accessRisks, certificateRisks, listenerRisks } from '../../security/risks/index.ts'
import type { NodeCore } from '../node-core.ts'

const EVIDENCE_MAX = 5

/** Logs what `highwater doctor` would find. The authorizer warns of ACLs that can never match. */
export function warnOfRisks({ io, config, security, metadata }: NodeCore): void {
  const { settings, image } = metadata
  const topics = config.isBroker ? image.topics.maps.byName.keys() : []
  const risks = [
    ...certificateRisks(security.tls.certificates(), io.clock.wallMs()),
    ...listenerRisks(config.listeners.listeners, settings),
    ...accessRisks(config.listeners, settings, image.acls, topics),
  ]
  for (const { check, problem, evidence, advice } of risks) {
    const more = evidence.length - EVIDENCE_MAX
    const shown = [...evidence.slice(0, EVIDENCE_MAX), ...(more > 0 ? [`and ${more} more`] : [])]
    io.telemetry.log('warn', 'security.risk', `${problem}: ${shown.join('; ')}. ${advice}`, {
      check,
    })
  }
}
