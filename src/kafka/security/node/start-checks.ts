/**
 * Finds the security settings with which other nodes would reject this node's requests, or which
 * protect less than they seem to. Warns of them at the start, or throws if no quorum could form.
 */
import type { Io, Telemetry } from '#foundation/io'
import { listenerPrefix } from '#kafka/metadata'
import { authorizerSettings, hasAuthorizer } from '../acls/index.ts'
import { ANONYMOUS, SecurityConfigError } from '../index.ts'
import { accessRisks, certificateRisks, listenerRisks } from '../risks/index.ts'
import type { CertificateInUse } from './node-tls.ts'
import type { FollowedMetadata, SecuredNode } from './secured-node.ts'
import { ignoresClientAuth, tlsUses } from './tls-sides.ts'

const EVIDENCE_MAX = 5

/** Keys that look as if they protected a listener, but do not. One line each. */
export function listenerKeyWarnings(config: SecuredNode): string[] {
  const prefixes = [...config.listeners.protocols.keys(), 'http'].map(listenerPrefix)
  const strays = [...config.properties.keys()]
    .filter((key) => key.startsWith('listener.name.') && !prefixes.some((it) => key.startsWith(it)))
    .map((key) => `Ignoring ${key}: wanted the name of a listener, in lower case`)
  const withoutClientAuth = tlsUses(config)
    .filter((use) => use.listens && ignoresClientAuth(use, config.settings))
    .map(
      ({ name }) =>
        `Ignoring ssl.client.auth on the SASL_SSL listener ${name}: to ask for client certificates there, set ${listenerPrefix(name)}ssl.client.auth`,
    )
  return [...strays, ...withoutClientAuth, ...unusedTlsWarnings(config)]
}

function unusedTlsWarnings(config: SecuredNode): string[] {
  const keys = [...config.properties.keys()].filter((key) => /(^|\.)ssl\./.test(key))
  const usesHttps = config.settings.get('http.listener')?.startsWith('https:')
  if (keys.length === 0 || usesHttps || tlsUses(config).length > 0) return []
  return [`Ignoring ${keys.join(', ')}: no listener uses SSL or SASL_SSL`]
}

/**
 * Controllers elect a leader before they can load ACLs, so they must be super users. Other nodes
 * can get their permissions from ACLs, and only warn. Assumes that all nodes have the same super users.
 */
export function checkOwnPrincipals(
  telemetry: Telemetry,
  config: SecuredNode,
  principalOn: (listener: string) => string | null,
): void {
  const { settings, listeners, staticVoters, bootstrapServers } = config
  if (config.standsAlone || !hasAuthorizer(settings)) return
  const { superUsers } = authorizerSettings(settings, listeners)
  const [ofQuorum = ''] = listeners.controllerNames
  const needsVotes =
    config.isController && Math.max(staticVoters.length, bootstrapServers.length) > 1
  for (const name of config.isBroker ? [ofQuorum, listeners.interBrokerName] : [ofQuorum]) {
    const principal = principalOn(name)
    if (principal === null || superUsers.has(principal)) continue
    const remedy =
      principal === ANONYMOUS
        ? 'require SASL or client certificates there, and add the new principal'
        : 'add it'
    const problem = `this node is ${principal} on the listener ${name}, which is no super user; ${remedy} to super.users on every node`
    if (needsVotes && name === ofQuorum)
      throw new SecurityConfigError(`Cannot form a quorum: ${problem}`)
    telemetry.log('warn', 'authorizer.node', `Other nodes may refuse its requests: ${problem}`)
  }
}

/** Logs what `highwater doctor` would find. The authorizer warns of ACLs that can never match. */
export function warnOfRisks(
  io: Io,
  config: SecuredNode,
  metadata: FollowedMetadata,
  certificates: readonly CertificateInUse[],
): void {
  const { settings, image } = metadata
  const topics = config.isBroker ? image.topics.maps.byName.keys() : []
  const risks = [
    ...certificateRisks(certificates, io.clock.wallMs()),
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
