/**
 * Validates and applies the filters of DescribeAcls and DeleteAcls (AclBindingFilter in Apache
 * Kafka).
 */
import type { Decoded } from '#kafka/codec'
import { patternKey, patternTypes } from '#kafka/metadata'
import type { AclImage, AclsImage } from '#kafka/metadata'
import type { DescribeAclsRequest } from '#kafka/protocol'
import { ANY, nameOfCode, operations, permissionTypes, resourceTypes } from './acl.ts'
import type { Acl } from './acl.ts'
import { appliesTo } from './authorize.ts'

/** Null and ANY match everything. */
export type AclFilter = Decoded<typeof DescribeAclsRequest>

/** Why the filter is invalid, or null. */
export function filterProblem(filter: AclFilter): string | null {
  const parts = [
    ['resource type', resourceTypes, filter.resourceTypeFilter],
    ['pattern type', patternTypes, filter.patternTypeFilter],
    ['operation', operations, filter.operation],
    ['permission type', permissionTypes, filter.permissionType],
  ] as const
  for (const [part, table, code] of parts) {
    if (code === ANY || nameOfCode<string>(table, code) !== undefined) continue
    return `Cannot filter ACLs: the ${part} ${code} is unknown`
  }
  return null
}

/** The ACLs that the filter may match. The indexes narrow them down if it names a principal. */
export function candidateAcls(acls: AclsImage, filter: AclFilter): readonly AclImage[] {
  const { resourceTypeFilter: type, patternTypeFilter: pattern, resourceNameFilter: name } = filter
  if (filter.principalFilter === null) return [...acls.byId.values()]
  const byPattern = acls.byPrincipal.get(filter.principalFilter)
  if (type === ANY || name === null || pattern === ANY || pattern === patternTypes.MATCH) {
    return [...(byPattern?.values() ?? [])].flat()
  }
  return byPattern?.get(patternKey(type, pattern, name)) ?? []
}

export function matchesFilter(acl: Acl, filter: AclFilter): boolean {
  return (
    fits(filter.resourceTypeFilter, acl.resourceType) &&
    fits(filter.principalFilter, acl.principal) &&
    fits(filter.hostFilter, acl.host) &&
    fits(filter.operation, acl.operation) &&
    fits(filter.permissionType, acl.permissionType) &&
    matchesPattern(acl, filter)
  )
}

function matchesPattern(
  acl: Acl,
  { patternTypeFilter, resourceNameFilter: name }: AclFilter,
): boolean {
  if (patternTypeFilter === patternTypes.MATCH) return name === null || appliesTo(acl, name)
  return fits(patternTypeFilter, acl.patternType) && fits(name, acl.resourceName)
}

function fits<T>(wanted: T | null, found: T): boolean {
  return wanted === null || wanted === ANY || wanted === found
}
