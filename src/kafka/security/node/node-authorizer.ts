/** Starts a node's authorizer, and warns of ACLs that have no effect. */
import type { Io, Telemetry } from '#foundation/io'
import type { AclImage } from '#kafka/metadata'
import {
  Audit,
  Authorizer,
  authorizerSettings,
  formatAcl,
  hasAuthorizer,
  whyAclNeverMatches,
} from '../acls/index.ts'
import { SecurityConfigError } from '../index.ts'
import type { FollowedMetadata, SecuredNode } from './secured-node.ts'

/** Per change of the ACLs. `highwater doctor` finds the others. */
const WARNINGS_MAX = 20

/** Returns null if the configuration has no authorizer. */
export function startAuthorizer(
  io: Io,
  config: SecuredNode,
  metadata: FollowedMetadata,
  quorum: { whenCaughtUp(): Promise<void> },
): Authorizer | null {
  if (!hasAuthorizer(config.settings)) {
    warnOfIgnoredAcls(io, metadata)
    return null
  }
  const authorizer = new Authorizer(
    authorizerSettings(config.settings, config.listeners),
    () => metadata.image.acls,
    new Audit(io.clock, io.telemetry),
  )
  const onLoaded = (): void => {
    authorizer.finishLoading()
    let known = metadata.image.acls.byId
    warnOfUseless(io.telemetry, known.values())
    metadata.onChange(() => {
      const { byId } = metadata.image.acls
      if (byId !== known) warnOfUseless(io.telemetry, byId.addedSince(known))
      known = byId
    })
  }
  // It rejects when the node stops.
  quorum.whenCaughtUp().then(onLoaded, () => {})
  return authorizer
}

function warnOfUseless(telemetry: Telemetry, acls: Iterable<AclImage>): void {
  let count = 0
  for (const acl of acls) {
    const reason = whyAclNeverMatches(acl)
    if (reason === null) continue
    const message = `The ACL "${formatAcl(acl)}" can never match: ${reason}`
    telemetry.log('warn', 'acl.useless', message.replaceAll(/\p{Cc}/gu, '?'), { id: acl.id })
    if (++count === WARNINGS_MAX) return
  }
}

/**
 * A controller without an authorizer obeys everyone who reaches it. That is accepted only with
 * `allow.everyone.if.no.acl.found`, so that a rolling restart can add the authorizer.
 */
export async function checkController(
  { io, config }: { readonly io: Io; readonly config: SecuredNode },
  controller: { lacksAuthorizer(): Promise<boolean> },
): Promise<void> {
  if (!(await controller.lacksAuthorizer())) return
  const problem = 'The active controller has no authorizer: set authorizer.class.name on every node'
  if (!config.settings.get('allow.everyone.if.no.acl.found')) {
    throw new SecurityConfigError(
      `${problem}. To do that in a rolling restart, set allow.everyone.if.no.acl.found=true meanwhile`,
    )
  }
  io.telemetry.log('warn', 'authorizer.missing', problem)
}

/** For a node without an authorizer. Warns once, as soon as it sees an ACL. */
function warnOfIgnoredAcls(io: Io, metadata: FollowedMetadata): void {
  const message =
    'The cluster has ACLs, but this node has no authorizer and allows everything: set authorizer.class.name'
  void metadata
    .when(({ acls }) => acls.byId.size > 0)
    .then(() => io.telemetry.log('warn', 'authorizer.missing', message))
}
