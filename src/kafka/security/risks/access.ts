/** Finds security risks in ACLs: access that is open to everybody, and ACLs that have no effect. */
import { isLoopback } from '#foundation/io'
import type { AclsImage, BrokerSettings, Listener, ListenerPlan } from '#kafka/metadata'
import { ANY_USER, CLUSTER_NAME, formatAcl } from '../acls/acl.ts'
import type { Acl, Operation } from '../acls/acl.ts'
import { authorize } from '../acls/authorize.ts'
import type { Policy, Verdict } from '../acls/authorize.ts'
import { whyAclNeverMatches } from '../acls/never-matches.ts'
import { authorizerSettings, hasAuthorizer } from '../acls/settings.ts'
import { ANONYMOUS } from '../session.ts'
import { withEvidence } from './risk.ts'
import type { Risk } from './risk.ts'

/** The operations that must not be open to everybody. */
const OPERATIONS = {
  // They reveal, add or destroy records.
  TOPIC: ['READ', 'WRITE', 'DELETE', 'ALTER_CONFIGS'],
  // They change ACLs and users, reconfigure brokers, act as a broker, and delete any topic.
  CLUSTER: ['ALTER', 'ALTER_CONFIGS', 'CLUSTER_ACTION', 'DELETE'],
} as const

/**
 * Two addresses far apart, for IPv4 and for IPv6. What both may do is taken to be allowed from
 * everywhere: by the host `*`, or by a range such as `0.0.0.0/0`.
 */
const EVERYWHERE = [
  ['1.0.0.1', '223.255.255.254'],
  ['2001:db8::1', 'fd00::1'],
] as const

const ADVICE =
  "Grant permissions to named users with 'highwater acl create'. Then remove the cause: the ACL with 'highwater acl delete', or the value of the key"

/** Finds what a node's authorizer opens to every user, or to clients without a login: the cluster, and topics. */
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
  const anonymous = plan.listeners.filter(admitsAnonymous)
  const forClients = anonymous.filter(({ name }) => !plan.controllerNames.includes(name))
  // A controller's listener serves no records, but it takes changes to ACLs and settings.
  const forAdmins = anonymous.filter((it) => forClients.includes(it) || !isLoopback(it.host))
  // In super.users, User:* is no wildcard.
  const withoutSuperUsers = { ...policy, superUsers: new Set<string>() }
  const evidenceOf = (
    type: keyof typeof OPERATIONS,
    name: string,
    open: readonly Listener[],
  ): string[] => {
    const why =
      whyOpen(withoutSuperUsers, ANY_USER, type, name) ??
      (open.length > 0 ? whyOpen(policy, ANONYMOUS, type, name) : null)
    return why === null ? [] : [`${name}: ${why}`]
  }
  return withEvidence(
    {
      check: 'open-cluster',
      severity: 'critical',
      problem: 'Everybody may alter the cluster, and so get past its ACLs',
      evidence: evidenceOf('CLUSTER', CLUSTER_NAME, forAdmins),
      advice: `${ADVICE}. Nodes that talk to each other without a login need one first`,
    },
    {
      check: 'open-topic',
      severity: 'warning',
      problem: 'A topic is open to everybody',
      evidence: [...topics].flatMap((topic) => evidenceOf('TOPIC', topic, forClients)),
      advice: ADVICE,
    },
  )
}

function whyOpen(
  policy: Policy,
  principal: string,
  type: keyof typeof OPERATIONS,
  name: string,
): string | null {
  const ask = (clientHost: string, operation: Operation): Verdict =>
    authorize(policy, { principal, clientHost }, operation, type, name)
  for (const operation of OPERATIONS[type]) {
    for (const [first, last] of EVERYWHERE) {
      const { isAllowed, reason } = ask(first, operation)
      if (!isAllowed || !ask(last, operation).isAllowed) continue
      if (typeof reason !== 'string') return formatAcl(reason)
      return policy.superUsers.has(principal)
        ? `${principal} is in super.users`
        : 'it has no ACL, and allow.everyone.if.no.acl.found is true'
    }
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
