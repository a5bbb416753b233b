import type { AclsImage, BrokerSettings, Listener, ListenerPlan } from '../../metadata/index.ts'
import { ANY_USER, formatAcl, WILDCARD } from '../acls/acl.ts'
import type { Acl } from '../acls/acl.ts'
import { authorize } from '../acls/authorize.ts'
import type { Policy } from '../acls/authorize.ts'
import { whyAclNeverMatches } from '../acls/never-matches.ts'
import { authorizerSettings, hasAuthorizer } from '../acls/settings.ts'
import { ANONYMOUS } from '../session.ts'
import { withEvidence } from './risk.ts'
import type { Risk } from './risk.ts'

/** The operations that reveal, add or destroy records. */
const OPERATIONS = ['READ', 'WRITE', 'DELETE', 'ALTER_CONFIGS'] as const

/** Finds the topics that a broker's authorizer opens to every user, or to clients without a login. */
export function accessRisks(
  plan: ListenerPlan,
  settings: BrokerSettings,
  acls: AclsImage,
  topics: Iterable<string>,
): Risk[] {
  if (!hasAuthorizer(settings)) return []
  const policy = { ...authorizerSettings(settings, plan), acls }
  const admitsAnonymous = ({ name, securityProtocol }: Listener): boolean =>
    securityProtocol === 'PLAINTEXT' ||
    (securityProtocol === 'SSL' &&
      settings.lookup(name)('ssl.client.auth')?.trim().toLowerCase() !== 'required')
  const hasAnonymous = plan.listeners.some(
    (it) => !plan.controllerNames.includes(it.name) && admitsAnonymous(it),
  )
  // In super.users, User:* is no wildcard.
  const withoutSuperUsers = { ...policy, superUsers: new Set<string>() }
  return withEvidence({
    check: 'open-topic',
    severity: 'warning',
    problem: 'A topic is open to everybody',
    evidence: [...topics].flatMap(
      (topic) =>
        whyOpen(withoutSuperUsers, ANY_USER, topic) ??
        (hasAnonymous ? whyOpen(policy, ANONYMOUS, topic) : null) ??
        [],
    ),
    advice:
      "Grant rights to named users with 'highwater acl create'. Then remove the cause: the ACL with 'highwater acl delete', or the value of the key",
  })
}

function whyOpen(policy: Policy, principal: string, topic: string): string | null {
  const caller = { principal, clientHost: WILDCARD }
  for (const operation of OPERATIONS) {
    const { isAllowed, reason } = authorize(policy, caller, operation, 'TOPIC', topic)
    if (!isAllowed) continue
    if (typeof reason !== 'string') return `${topic}: ${formatAcl(reason)}`
    return policy.superUsers.has(principal)
      ? `${topic}: ${principal} is in super.users`
      : `${topic}: it has no ACL, and allow.everyone.if.no.acl.found is true`
  }
  return null
}

export function uselessAclRisks(acls: readonly Acl[]): Risk[] {
  return withEvidence({
    check: 'acl-never-matches',
    severity: 'warning',
    problem: 'An ACL can never match, so it neither allows nor denies',
    evidence: acls.flatMap((acl) => {
      const reason = whyAclNeverMatches(acl)
      return reason === null ? [] : `${formatAcl(acl)}: ${reason}`
    }),
    advice:
      "Create the right one with 'highwater acl create', and remove this one with 'highwater acl delete'",
  })
}
