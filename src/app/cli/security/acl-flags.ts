/** Turns the flags of `highwater acl` into ACLs. */
import { CLUSTER_NAME, formatAcl, WILDCARD } from '#kafka/security/acls'
import type { Acl, ResourceType } from '#kafka/security/acls'
import { aclsOf } from '#client/security'
import type { Grantee, Resource } from '#client/security'
import { QueueError } from '#libraries/queue'
import { UsageError } from '../failure.ts'
import { logPresets, queuePresets } from './presets.ts'
import type { Presets, Permissions } from './presets.ts'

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
  readonly queue?: readonly string[]
  readonly log?: readonly string[]
  readonly role?: readonly string[]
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
  if (flags.queue ?? flags.log ?? flags.role) return aclsOfRoles(flags, grantees)
  if (resources.length === 0) {
    throw new UsageError(
      'Name a resource with --topic, --group, --transactional-id, --cluster, --queue or --log',
    )
  }
  return aclsOf({
    grantees,
    resources,
    roles: (['producer', 'consumer'] as const).filter((role) => flags[role]),
    operations: flags.operation?.flatMap((list) => list.split(',')) ?? [],
  })
}

function aclsOfRoles(flags: AclFlags, grantees: readonly Grantee[]): Acl[] {
  const { queue = [], log = [] } = flags
  if (queue.length + log.length === 0) throw new UsageError('--role needs --queue or --log')
  const roles = flags.role?.flatMap((list) => list.split(',')) ?? []
  const acls = [
    ...queue.flatMap((name) => permissionsOf('queue', presetsOfQueue(name), roles)),
    ...log.flatMap((name) => permissionsOf('log', logPresets(name), roles)),
  ].flatMap(({ operations, names, ...kind }) =>
    aclsOf({
      grantees,
      resources: names.map((name) => ({ ...kind, name })),
      roles: [],
      operations,
    }),
  )
  return [...new Map(acls.map((acl) => [formatAcl(acl), acl])).values()]
}

function presetsOfQueue(name: string): Presets {
  try {
    return queuePresets(name)
  } catch (error) {
    throw error instanceof QueueError ? new UsageError(error.message) : error
  }
}

function permissionsOf(
  kind: string,
  { common, roles }: Presets,
  wanted: readonly string[],
): Permissions[] {
  const known = Object.keys(roles)
  const allowed = `the roles on a ${kind} are ${known.join(', ')}`
  if (wanted.length === 0) throw new UsageError(`--${kind} needs --role: ${allowed}`)
  const unknown = wanted.find((role) => !known.includes(role))
  if (unknown !== undefined) throw new UsageError(`Cannot use the role '${unknown}': ${allowed}`)
  return [...common, ...wanted.flatMap((role) => roles[role]?.permissions ?? [])]
}
