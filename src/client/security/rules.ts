/**
 * Turns permissions, as users name them, into ACLs, and selects ACLs. Pure. The functions throw
 * ArgumentError.
 */
import {
  ANY_USER,
  appliesTo,
  formatAcl,
  nameOfCode,
  operations,
  patternTypes,
  permissionTypes,
  resourceTypes,
  whyAclNeverMatches,
  WILDCARD,
} from '#kafka/security/acls'
import type { Acl, Operation, ResourceType } from '#kafka/security/acls'
import { ArgumentError } from '../errors.ts'

// The same ACLs as with kafka-acls, so that either tool can remove what the other has added.
const ROLES = {
  producer: { TOPIC: ['WRITE', 'DESCRIBE', 'CREATE'], TRANSACTIONAL_ID: ['WRITE', 'DESCRIBE'] },
  consumer: { TOPIC: ['READ', 'DESCRIBE'], GROUP: ['READ'] },
} as const

export type Role = keyof typeof ROLES

export interface Resource {
  readonly type: ResourceType
  readonly name: string
  readonly isPrefixed?: boolean | undefined
}

export interface Grantee {
  readonly permission: keyof typeof permissionTypes
  /** `alice` is short for `User:alice`. */
  readonly principal: string
  readonly host: string
}

export interface AclRule {
  readonly grantees: readonly Grantee[]
  readonly resources: readonly Resource[]
  readonly roles: readonly Role[]
  /** Such as `describe-configs`, `DESCRIBE_CONFIGS` or Kafka's `DescribeConfigs`. */
  readonly operations: readonly string[]
}

/** What a service does. A name that ends in `*` is a prefix, and `*` alone means all. */
export interface ServicePermissions {
  readonly produce: readonly string[]
  readonly consume: readonly string[]
  /** Without any, a service that consumes gets the group that has its name. */
  readonly groups: readonly string[]
  readonly transactionalIds: readonly string[]
}

export function isRole(word: string): word is Role {
  return Object.hasOwn(ROLES, word)
}

/** `alice` is short for `User:alice`. */
export function principalOf(text: string): string {
  if (text === '') throw new ArgumentError('Cannot use an empty principal: wanted User:name')
  return text.includes(':') ? text : `User:${text}`
}

/** One ACL for each combination of resource, operation and grantee. */
export function aclsOf(rule: AclRule): Acl[] {
  return rule.resources.flatMap(({ type, name, isPrefixed }) =>
    operationsOn(type, rule).flatMap((operation) =>
      rule.grantees.map(({ permission, principal, host }) => ({
        resourceType: resourceTypes[type],
        resourceName: name,
        patternType: patternTypes[isPrefixed && type !== 'CLUSTER' ? 'PREFIXED' : 'LITERAL'],
        permissionType: permissionTypes[permission],
        principal: principalOf(principal),
        host,
        operation,
      })),
    ),
  )
}

/** The ACLs that a user needs for this work, from any address. */
export function serviceAcls(user: string, permissions: ServicePermissions): Acl[] {
  const { produce, consume, groups, transactionalIds } = permissions
  const grantees = [{ permission: 'ALLOW', principal: `User:${user}`, host: WILDCARD }] as const
  const named = (type: ResourceType, names: readonly string[]): Resource[] =>
    names.map((name) => {
      const isPrefixed = name !== WILDCARD && name.endsWith(WILDCARD)
      return { type, name: isPrefixed ? name.slice(0, -1) : name, isPrefixed }
    })
  const as = (role: Role, ...resources: Resource[][]): Acl[] =>
    aclsOf({ grantees, resources: resources.flat(), roles: [role], operations: [] })
  const needsGroup = consume.length > 0 && groups.length === 0
  const ownGroup: Resource[] = needsGroup ? [{ type: 'GROUP', name: user }] : []
  const acls = [
    ...as('producer', named('TOPIC', produce), named('TRANSACTIONAL_ID', transactionalIds)),
    ...as('consumer', named('TOPIC', consume), named('GROUP', groups), ownGroup),
  ]
  if (user === WILDCARD && acls.length > 0)
    throw new ArgumentError(
      `Cannot give permissions to user '*': in an ACL, ${ANY_USER} is everybody`,
    )
  checkCanMatch(acls)
  return [...new Map(acls.map((acl) => [formatAcl(acl), acl])).values()]
}

/** Refuses an ACL that a cluster would store, but that no request can match. */
export function checkCanMatch(acls: readonly Acl[]): void {
  for (const acl of acls) {
    const reason = whyAclNeverMatches(acl)
    if (reason !== null)
      throw new ArgumentError(`Cannot create "${formatAcl(acl)}", which can never match: ${reason}`)
  }
}

/** Whether the ACL names this principal, or everybody. */
export function appliesToPrincipal(acl: Acl, principal: string): boolean {
  return acl.principal === principalOf(principal) || acl.principal === ANY_USER
}

export function appliesToResource(acl: Acl, { type, name }: Resource): boolean {
  return acl.resourceType === resourceTypes[type] && appliesTo(acl, name)
}

/** The parts of an ACL by their names. */
export interface AclWords {
  readonly principal: string
  readonly type: string
  readonly resource: string
  readonly pattern: string
  readonly permission: string
  readonly operation: string
  readonly host: string
}

export function wordsOf(acl: Acl): AclWords {
  const word = (table: Readonly<Record<string, number>>, code: number): string =>
    nameOfCode(table, code) ?? 'UNKNOWN'
  return {
    principal: acl.principal,
    type: word(resourceTypes, acl.resourceType),
    resource: acl.resourceName,
    pattern: word(patternTypes, acl.patternType),
    permission: word(permissionTypes, acl.permissionType),
    operation: word(operations, acl.operation),
    host: acl.host,
  }
}

/** Joins the ACLs that differ only in their operation, which then reads `READ, DESCRIBE`. */
export function joinOperations(acls: readonly Acl[]): AclWords[] {
  const joined = new Map<string, AclWords>()
  for (const acl of acls.toSorted((a, b) => a.operation - b.operation)) {
    const { operation, ...rest } = wordsOf(acl)
    const key = JSON.stringify(Object.values(rest))
    const before = joined.get(key)?.operation
    joined.set(key, { ...rest, operation: before ? `${before}, ${operation}` : operation })
  }
  return [...joined].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, words]) => words)
}

/** `topic 'orders'`, `every group`, `every topic that starts with 'prod.'` */
export function resourceText({ type, resource, pattern }: AclWords): string {
  const kind = type.toLowerCase().replace('_', ' ')
  if (type === 'CLUSTER') return 'the cluster'
  if (pattern === 'PREFIXED') return `every ${kind} that starts with '${resource}'`
  return resource === WILDCARD ? `every ${kind}` : `${kind} '${resource}'`
}

/** Such as `ALLOW User:shop to WRITE, DESCRIBE topic 'orders'`. */
export function aclTexts(acls: readonly Acl[]): string[] {
  return joinOperations(acls).map((it) => {
    const from = it.host === WILDCARD ? '' : ` from ${it.host}`
    return `${it.permission} ${it.principal}${from} to ${it.operation} ${resourceText(it)}`
  })
}

function operationsOn(type: ResourceType, rule: AclRule): number[] {
  const ofRole = (role: Role): readonly Operation[] =>
    (ROLES[role] as Partial<Record<ResourceType, readonly Operation[]>>)[type] ?? []
  const names = [...rule.operations, ...rule.roles.flatMap(ofRole)]
  if (names.length > 0) return [...new Set(names.map(operationCode))]
  throw new ArgumentError(
    `Name an operation on the ${type}. The role producer covers topics and transactional ids; consumer covers topics and groups`,
  )
}

function operationCode(text: string): number {
  const letters = (name: string): string => name.replaceAll(/[-_ ]/g, '').toUpperCase()
  const found = Object.entries(operations).find(([name]) => letters(name) === letters(text))
  if (found !== undefined) return found[1]
  throw new ArgumentError(
    `Cannot read the operation '${text}': wanted one of ${Object.keys(operations).join(', ').toLowerCase()}`,
  )
}
