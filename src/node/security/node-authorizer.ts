/** Starts a node's authorizer, and warns of ACLs that can never match. */
import type { Telemetry } from '../../io/index.ts'
import type { AclImage } from '../../metadata/index.ts'
import {
  Audit,
  Authorizer,
  authorizerSettings,
  formatAcl,
  hasAuthorizer,
  whyAclNeverMatches,
} from '../../security/acls/index.ts'
import type { NodeCore } from '../node-core.ts'
import { warnOfIgnoredAcls } from './authorizer-checks.ts'

/** Per change of the ACLs. `highwater doctor` finds the others. */
const WARNINGS_MAX = 20

/** Returns null if the configuration has no authorizer. */
export function startAuthorizer({
  io,
  config,
  metadata,
  quorum,
}: Pick<NodeCore, 'io' | 'config' | 'metadata' | 'quorum'>): Authorizer | null {
  if (!hasAuthorizer(config.settings)) {
    warnOfIgnoredAcls({ io, metadata })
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
