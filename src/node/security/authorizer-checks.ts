/** Checks at the start that the authorizer's settings fit the rest of the cluster. */
import type { Telemetry } from '../../io/index.ts'
import { authorizerSettings, hasAuthorizer } from '../../security/acls/index.ts'
import { ANONYMOUS } from '../../security/index.ts'
import type { NodeConfig } from '../config/node-config.ts'
import { ConfigError } from '../config/server-properties.ts'
import type { NodeCore } from '../node-core.ts'
import type { RemoteController } from '../remote/remote-controller.ts'
import type { NodeSecurity } from './node-security.ts'

/**
 * Controllers elect a leader before they can load ACLs, so they must be super users. Other nodes
 * can get their rights from ACLs, and only warn. Assumes that all nodes have the same super users.
 */
export function checkOwnPrincipals(
  telemetry: Telemetry,
  config: NodeConfig,
  security: NodeSecurity,
): void {
  const { settings, listeners, staticVoters, bootstrapServers } = config
  if (config.standsAlone || !hasAuthorizer(settings)) return
  const { superUsers } = authorizerSettings(settings, listeners)
  const [ofQuorum = ''] = listeners.controllerNames
  const needsVotes =
    config.isController && Math.max(staticVoters.length, bootstrapServers.length) > 1
  for (const name of config.isBroker ? [ofQuorum, listeners.interBrokerName] : [ofQuorum]) {
    const usesSasl = listeners.protocols.get(name)?.startsWith('SASL') === true
    const principal = (usesSasl ? security.sasl : security.tls).ownPrincipal(name)
    if (principal === null || superUsers.has(principal)) continue
    const remedy =
      principal === ANONYMOUS
        ? 'require SASL or client certificates there, and add the new principal'
        : 'add it'
    const problem = `this node is ${principal} on the listener ${name}, which is no super user; ${remedy} to super.users on every node`
    if (needsVotes && name === ofQuorum) throw new ConfigError(`Cannot form a quorum: ${problem}`)
    telemetry.log('warn', 'authorizer.node', `Other nodes may refuse its requests: ${problem}`)
  }
}

/**
 * A controller without an authorizer obeys everyone who reaches it. That is accepted only with
 * `allow.everyone.if.no.acl.found`, so that a rolling restart can add the authorizer.
 */
export async function checkController(
  { io, config }: NodeCore,
  controller: RemoteController,
): Promise<void> {
  if (!(await controller.lacksAuthorizer())) return
  const problem = 'The active controller has no authorizer: set authorizer.class.name on every node'
  if (!config.settings.get('allow.everyone.if.no.acl.found')) {
    throw new ConfigError(
      `${problem}. To do that in a rolling restart, set allow.everyone.if.no.acl.found=true meanwhile`,
    )
  }
  io.telemetry.log('warn', 'authorizer.missing', problem)
}

/** For a node without an authorizer. Warns once, as soon as it sees an ACL. */
export function warnOfIgnoredAcls({ io, metadata }: Pick<NodeCore, 'io' | 'metadata'>): void {
  const message =
    'The cluster has ACLs, but this node has no authorizer and allows everything: set authorizer.class.name'
  void metadata
    .when(({ acls }) => acls.byId.size > 0)
    .then(() => io.telemetry.log('warn', 'authorizer.missing', message))
}
