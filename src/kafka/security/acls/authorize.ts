/**
 * The authorizer: pure functions over an immutable image of the ACLs. They decide as Apache Kafka's
 * StandardAuthorizer does (KIP-801), except that IPv6 addresses match in any spelling.
 */
import { patternKey, patternTypes } from '#kafka/metadata'
import type { AclsImage } from '#kafka/metadata'
import { addressBytes, canonicalAddress } from '../ip-address.ts'
import type { Session } from '../session.ts'
import { ANY_USER, operations, permissionTypes, resourceTypes, WILDCARD } from './acl.ts'
import type { Acl, Operation, ResourceType } from './acl.ts'
import { isRange, parseRange, rangeHolds } from './address-range.ts'
import type { AddressRange } from './address-range.ts'

export type Caller = Pick<Session, 'principal' | 'clientHost'>

/** Everything that a decision depends on. */
export interface Policy {
  readonly acls: AclsImage
  /** `super.users` */
  readonly superUsers: ReadonlySet<string>
  /** `allow.everyone.if.no.acl.found` */
  readonly allowsWithoutAcl: boolean
}

export interface Verdict {
  readonly isAllowed: boolean
  /** The ACL that decided, or why none did. */
  readonly reason: Acl | string
}

const { LITERAL, PREFIXED } = patternTypes
const { ALLOW, DENY } = permissionTypes

/** An ALLOW of one of these operations also allows the key. A DENY implies nothing. */
const IMPLIED_BY: Readonly<Partial<Record<Operation, readonly number[]>>> = {
  DESCRIBE: [operations.READ, operations.WRITE, operations.DELETE, operations.ALTER],
  DESCRIBE_CONFIGS: [operations.ALTER_CONFIGS],
}

/** Decides whether the caller may perform the operation on one resource. */
export function authorize(
  { acls, superUsers, allowsWithoutAcl }: Policy,
  caller: Caller,
  operation: Operation,
  type: ResourceType,
  name: string,
): Verdict {
  if (superUsers.has(caller.principal)) return { isAllowed: true, reason: 'it is a super user' }
  // In StandardAuthorizer, the wildcard does not include longer names that start with `*`.
  const patterns = patternsOf(acls, resourceTypes[type], name, !name.startsWith(WILDCARD))
  if (patterns.length === 0) {
    return { isAllowed: allowsWithoutAcl, reason: 'the resource has no ACL' }
  }
  const applying = aclsOf(acls, caller, patterns).filter((acl) => covers(acl, operation))
  const acl = applying.find(({ permissionType }) => permissionType !== ALLOW) ?? applying[0]
  return { isAllowed: acl?.permissionType === ALLOW, reason: acl ?? 'no ACL allows it' }
}

/** Apache Kafka first tries this name, which covers super users and the default without ACLs. */
const PROBE_TOPIC = 'hardcode'

/**
 * Whether the caller has an ALLOW of WRITE on topics that no DENY cancels completely (KIP-679,
 * Authorizer.authorizeByResourceType).
 */
export function mayWriteSomeTopic(policy: Policy, caller: Caller): boolean {
  if (authorize(policy, caller, 'WRITE', 'TOPIC', PROBE_TOPIC).isAllowed) return true
  const { acls } = policy
  const { TOPIC } = resourceTypes
  const isWrite = (acl: Acl, permissionType: number): boolean =>
    acl.resourceType === TOPIC && acl.permissionType === permissionType && covers(acl, 'WRITE')
  const isCancelled = (allow: Acl): boolean =>
    aclsOf(acls, caller, patternsOf(acls, TOPIC, allow.resourceName, true)).some(
      (deny) => isWrite(deny, DENY) && isAtLeastAsWide(deny, allow),
    )
  const allows = (acl: Acl): boolean =>
    isWrite(acl, ALLOW) && hostMatches(acl, caller) && !isCancelled(acl)
  for (const principal of [caller.principal, ANY_USER]) {
    for (const ofPattern of acls.byPrincipal.get(principal)?.values() ?? []) {
      if (ofPattern.some(allows)) return true
    }
  }
  return false
}

/** Given that `deny` applies to the name in `allow`: does it apply to all that `allow` names? */
function isAtLeastAsWide(deny: Acl, allow: Acl): boolean {
  if (isWildcard(deny)) return true
  return !isWildcard(allow) && (deny.patternType === PREFIXED || allow.patternType === LITERAL)
}

function isWildcard({ patternType, resourceName }: Acl): boolean {
  return patternType === LITERAL && resourceName === WILDCARD
}

/** Whether the ACL's pattern includes the resource with this name. */
export function appliesTo(acl: Acl, name: string): boolean {
  if (acl.patternType === PREFIXED) return name.startsWith(acl.resourceName)
  return acl.resourceName === name || isWildcard(acl)
}

/** The keys of the patterns that include the resource and have an ACL for anybody. */
function patternsOf(acls: AclsImage, type: number, name: string, withWildcard: boolean): string[] {
  const keys = [patternKey(type, LITERAL, name)]
  if (withWildcard) keys.push(patternKey(type, LITERAL, WILDCARD))
  for (const length of acls.prefixLengths.keys()) {
    if (length <= name.length) keys.push(patternKey(type, PREFIXED, name.slice(0, length)))
  }
  return keys.filter((key) => acls.patterns.has(key))
}

/** The ACLs on these patterns that name the caller's principal and address. */
function aclsOf(acls: AclsImage, caller: Caller, patterns: readonly string[]): Acl[] {
  const found: Acl[] = []
  for (const principal of [caller.principal, ANY_USER]) {
    const byPattern = acls.byPrincipal.get(principal)
    for (const key of patterns) {
      for (const acl of byPattern?.get(key) ?? []) {
        if (hostMatches(acl, caller)) found.push(acl)
      }
    }
  }
  return found
}

function hostMatches(acl: Acl, caller: Caller): boolean {
  const { host } = acl
  const { clientHost } = caller
  if (host === WILDCARD || host === clientHost) return true
  if (isRange(host)) return isInRange(acl, caller)
  if (!host.includes(':') || !clientHost.includes(':')) return false
  const address = canonicalAddress(host)
  return address !== null && address === canonicalAddress(clientHost)
}

/** Every request asks again, so each ACL's range and each caller's address is parsed only once. */
const ranges = new WeakMap<Acl, AddressRange | null>()
const addresses = new WeakMap<Caller, Buffer | null>()

function isInRange(acl: Acl, caller: Caller): boolean {
  if (!ranges.has(acl)) ranges.set(acl, parseRange(acl.host))
  if (!addresses.has(caller)) addresses.set(caller, addressBytes(caller.clientHost))
  const range = ranges.get(acl) ?? null
  const address = addresses.get(caller) ?? null
  return range !== null && address !== null && rangeHolds(range, address)
}

/** Whether the ACL allows or denies this operation. */
export function covers(acl: Acl, operation: Operation): boolean {
  if (acl.operation === operations.ALL || acl.operation === operations[operation]) return true
  return acl.permissionType === ALLOW && IMPLIED_BY[operation]?.includes(acl.operation) === true
}
