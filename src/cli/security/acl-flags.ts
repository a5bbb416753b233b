/** Turns the flags of `highwater acl` into ACLs. */
import { aclsOf } from '../../client/security/index.ts'
import type { Grantee, Resource } from '../../client/security/index.ts'
import { CLUSTER_NAME, WILDCARD } from '../../security/acls/index.ts'
import type { Acl, ResourceType } from '../../security/acls/index.ts'
import { UsageError } from '../failure.ts'

export interface ResourceFlags {
  readonly topic?: readonly string[]
  readonly group?: readonly string[]
  readonly transactionalId?: readonly string[]
  readonly cluster?: true
}

export interface AclFlags extends ResourceFlags {
  readonly allow?: readonly string[]
  readonly deny?: readonly string[]
  readonly host?: readonly string[]
  readonly operation?: readonly string[]
  readonly prefixed?: true
  readonly producer?: true
  readonly consumer?: true
}

export function resourcesOf(flags: ResourceFlags): Resource[] {
  const named = (type: ResourceType, names: readonly string[] = []) =>
    names.map((name) => ({ type, name }))
  return [
    ...named('TOPIC', flags.topic),
    ...named('GROUP', flags.group),
    ...named('TRANSACTIONAL_ID', flags.transactionalId),
    ...named('CLUSTER', flags.cluster && [CLUSTER_NAME]),
  ]
}

/** One ACL for each combination of principal, host, resource and operation. Throws UsageError and ArgumentError. */
export function aclsOfFlags(flags: AclFlags): Acl[] {
  const named = (permission: Grantee['permission'], principals: readonly string[] = []) =>
    principals.flatMap((principal) =>
      (flags.host ?? [WILDCARD]).map((host) => ({ permission, principal, host })),
    )
  const grantees = [...named('ALLOW', flags.allow), ...named('DENY', flags.deny)]
  const resources = resourcesOf(flags).map((it) => ({ ...it, isPrefixed: flags.prefixed }))
  if (grantees.length === 0) throw new UsageError('Name a principal with --allow or --deny')
  if (resources.length === 0)
    throw new UsageError('Name a resource with --topic, --group, --transactional-id or --cluster')
  return aclsOf({
    grantees,
    resources,
    roles: (['producer', 'consumer'] as const).filter((role) => flags[role]),
    operations: flags.operation?.flatMap((list) => list.split(',')) ?? [],
  })
}
