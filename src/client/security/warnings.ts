/** Finds the effects of a change of ACLs that its author may not expect. Pure. */
import {
  ANY_USER,
  appliesTo,
  authorize,
  CLUSTER_NAME,
  formatAcl,
  imageOf,
  operations,
  patternTypes,
  permissionTypes,
  WILDCARD,
} from '#kafka/security/acls'
import type { Acl, Caller } from '#kafka/security/acls'
import { resourceText, wordsOf } from './rules.ts'

/** How a cluster decides. Null: the user cannot read that setting. */
export interface KnownPolicy {
  readonly acls: readonly Acl[]
  readonly superUsers: ReadonlySet<string> | null
  readonly allowsWithoutAcl: boolean | null
}

export interface AclChange {
  readonly added?: readonly Acl[]
  readonly removed?: readonly Acl[]
}

const OPEN_KEY = 'allow.everyone.if.no.acl.found'

/** @param author who makes the change; null if that is not known */
export function aclWarnings(
  policy: KnownPolicy,
  { added = [], removed = [] }: AclChange,
  author: Caller | null,
): string[] {
  const gone = new Set(removed.map(formatAcl))
  const after = [...policy.acls.filter((acl) => !gone.has(formatAcl(acl))), ...added]
  const lockOut = author === null ? [] : lockOutWarnings(policy, after, author)
  if (policy.allowsWithoutAcl !== true) return lockOut
  const closed = added.filter(
    (acl) => !isGuarded(acl, policy.acls) && !isGuarded(acl, added.filter(opensToAll)),
  )
  const opened = removed.filter((acl) => !isGuarded(acl, after))
  return [
    ...lockOut,
    ...resourcesOf(closed).map(
      (it) =>
        `This is the first ACL on ${it}. Under ${OPEN_KEY}, all other users lose their access`,
    ),
    ...resourcesOf(opened).map(
      (it) => `This is the last ACL on ${it}. Under ${OPEN_KEY}, everybody gets full access`,
    ),
  ]
}

function lockOutWarnings(policy: KnownPolicy, after: readonly Acl[], author: Caller): string[] {
  const superUsers = policy.superUsers ?? new Set<string>()
  // What is not known counts against the author: allowed before, and refused afterwards.
  const states = [
    { acls: imageOf(policy.acls), superUsers, allowsWithoutAcl: policy.allowsWithoutAcl ?? true },
    { acls: imageOf(after), superUsers, allowsWithoutAcl: policy.allowsWithoutAcl ?? false },
  ]
  const onCluster = (acls: readonly Acl[]): string => acls.filter(isOnCluster).map(formatAcl).join()
  if (onCluster(policy.acls) === onCluster(after)) return []
  const lost = (['ALTER', 'DESCRIBE'] as const).filter((operation) => {
    const [had, has] = states.map(
      (state) => authorize(state, author, operation, 'CLUSTER', CLUSTER_NAME).isAllowed,
    )
    return had && !has
  })
  if (lost.length === 0) return []
  const effects = { ALTER: 'change ACLs and users', DESCRIBE: 'list them or open the console' }
  const unless = policy.superUsers === null ? ', unless you are a super user' : ''
  return [
    `You lock yourself out${unless}: without ${lost.join(' and ')} on the cluster, ${author.principal} cannot ${lost.map((it) => effects[it]).join(', ')}`,
  ]
}

function isOnCluster(acl: Acl): boolean {
  return wordsOf(acl).type === 'CLUSTER'
}

/** Whether one of `acls` applies to every resource that `acl` names. */
function isGuarded(acl: Acl, acls: readonly Acl[]): boolean {
  const isPrefixed = ({ patternType }: Acl): boolean => patternType === patternTypes.PREFIXED
  return acls.some(
    (other) =>
      other.resourceType === acl.resourceType &&
      appliesTo(other, acl.resourceName) &&
      (!isPrefixed(acl) || isPrefixed(other) || other.resourceName === WILDCARD),
  )
}

function opensToAll({ principal, host, operation, permissionType }: Acl): boolean {
  const isForAll = principal === ANY_USER && host === WILDCARD
  return isForAll && operation === operations.ALL && permissionType === permissionTypes.ALLOW
}

function resourcesOf(acls: readonly Acl[]): string[] {
  return [...new Set(acls.map((acl) => resourceText(wordsOf(acl))))]
}
