/** Turns the flags of `highwater acl` into ACLs. */
import {
  CLUSTER_NAME,
  operations,
  patternTypes,
  permissionTypes,
  resourceTypes,
  WILDCARD,
} from '../../security/acls/index.ts'
import type { Acl, Operation, ResourceType } from '../../security/acls/index.ts'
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

type Role = Partial<Record<ResourceType, readonly Operation[]>>

// The same rights as with kafka-acls, so that either tool can remove what the other has added.
const PRODUCER: Role = {
  TOPIC: ['WRITE', 'DESCRIBE', 'CREATE'],
  TRANSACTIONAL_ID: ['WRITE', 'DESCRIBE'],
}
const CONSUMER: Role = { TOPIC: ['READ', 'DESCRIBE'], GROUP: ['READ'] }

export function resourcesOf(flags: ResourceFlags): Array<{ type: ResourceType; name: string }> {
  const named = (type: ResourceType, names: readonly string[] = []) =>
    names.map((name) => ({ type, name }))
  return [
    ...named('TOPIC', flags.topic),
    ...named('GROUP', flags.group),
    ...named('TRANSACTIONAL_ID', flags.transactionalId),
    ...named('CLUSTER', flags.cluster && [CLUSTER_NAME]),
  ]
}

/** `alice` is short for `User:alice`. */
export function principalOf(text: string): string {
  if (text === '') throw new UsageError('Cannot use an empty principal: wanted User:name')
  return text.includes(':') ? text : `User:${text}`
}

/** One ACL for each combination of principal, host, resource and operation. Throws UsageError. */
export function aclsOf(flags: AclFlags): Acl[] {
  const entries = (permissionType: number, names: readonly string[] = []) =>
    names.flatMap((name) =>
      (flags.host ?? [WILDCARD]).map((host) => ({
        permissionType,
        principal: principalOf(name),
        host,
      })),
    )
  const callers = [
    ...entries(permissionTypes.ALLOW, flags.allow),
    ...entries(permissionTypes.DENY, flags.deny),
  ]
  const resources = resourcesOf(flags)
  if (callers.length === 0) throw new UsageError('Name a principal with --allow or --deny')
  if (resources.length === 0)
    throw new UsageError('Name a resource with --topic, --group, --transactional-id or --cluster')
  return resources.flatMap(({ type, name }) => {
    const resource = {
      resourceType: resourceTypes[type],
      resourceName: name,
      patternType: patternTypes[flags.prefixed && type !== 'CLUSTER' ? 'PREFIXED' : 'LITERAL'],
    }
    return operationsOn(type, flags).flatMap((operation) =>
      callers.map((caller) => ({ ...resource, ...caller, operation })),
    )
  })
}

function operationsOn(
  type: ResourceType,
  { operation = [], producer, consumer }: AclFlags,
): number[] {
  const names = [
    ...operation.flatMap((list) => list.split(',')),
    ...((producer && PRODUCER[type]) ?? []),
    ...((consumer && CONSUMER[type]) ?? []),
  ]
  if (names.length > 0) return [...new Set(names.map(operationCode))]
  throw new UsageError(
    `Name the operations on the ${type} with --operation. --producer covers topics and transactional ids; --consumer covers topics and groups`,
  )
}

/** Accepts `describe-configs`, `DESCRIBE_CONFIGS` and Kafka's `DescribeConfigs`. */
function operationCode(text: string): number {
  const letters = (name: string): string => name.replaceAll(/[-_ ]/g, '').toUpperCase()
  const found = Object.entries(operations).find(([name]) => letters(name) === letters(text))
  if (found !== undefined) return found[1]
  throw new UsageError(
    `Cannot read --operation '${text}': wanted one of ${Object.keys(operations).join(', ').toLowerCase()}`,
  )
}
