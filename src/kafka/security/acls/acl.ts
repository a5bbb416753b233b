/**
 * The type of an ACL, the int8 codes of its resource types, operations and permissions in requests
 * and metadata records, and helpers that format and convert ACLs.
 */
import { AclsEditor, noAcls, patternTypes } from '#kafka/metadata'
import type { AclImage, AclsImage } from '#kafka/metadata'

export type Acl = Omit<AclImage, 'id'>

/** In a filter, this code matches every resource type, pattern type, operation or permission. */
export const ANY = 1
/** As a LITERAL resource name or as a host, this matches all. */
export const WILDCARD = '*'
export const ANY_USER = 'User:*'
/** The name of the one resource of type CLUSTER. */
export const CLUSTER_NAME = 'kafka-cluster'

export const resourceTypes = {
  TOPIC: 2,
  GROUP: 3,
  CLUSTER: 4,
  TRANSACTIONAL_ID: 5,
  DELEGATION_TOKEN: 6,
  USER: 7,
} as const

export const operations = {
  ALL: 2,
  READ: 3,
  WRITE: 4,
  CREATE: 5,
  DELETE: 6,
  ALTER: 7,
  DESCRIBE: 8,
  CLUSTER_ACTION: 9,
  DESCRIBE_CONFIGS: 10,
  ALTER_CONFIGS: 11,
  IDEMPOTENT_WRITE: 12,
  CREATE_TOKENS: 13,
  DESCRIBE_TOKENS: 14,
  TWO_PHASE_COMMIT: 15,
} as const

export const permissionTypes = { DENY: 2, ALLOW: 3 } as const

export type ResourceType = keyof typeof resourceTypes
/** What a request can need. ALL occurs only in ACLs. */
export type Operation = Exclude<keyof typeof operations, 'ALL'>

const CONFIGS = ['DESCRIBE_CONFIGS', 'ALTER_CONFIGS'] as const

/** The operations that exist for each resource type (AclEntry.supportedOperations in Kafka). */
export const operationsOf: Readonly<Record<ResourceType, readonly Operation[]>> = {
  TOPIC: ['READ', 'WRITE', 'CREATE', 'DELETE', 'ALTER', 'DESCRIBE', ...CONFIGS],
  GROUP: ['READ', 'DELETE', 'DESCRIBE', ...CONFIGS],
  CLUSTER: ['CREATE', 'ALTER', 'DESCRIBE', 'CLUSTER_ACTION', 'IDEMPOTENT_WRITE', ...CONFIGS],
  TRANSACTIONAL_ID: ['WRITE', 'DESCRIBE', 'TWO_PHASE_COMMIT'],
  DELEGATION_TOKEN: ['DESCRIBE'],
  USER: ['CREATE_TOKENS', 'DESCRIBE_TOKENS'],
}

/** The name of a code in one of the tables above, or undefined for an unknown code. */
export function nameOfCode<Name extends string>(
  table: Readonly<Record<Name, number>>,
  code: number,
): Name | undefined {
  return (Object.keys(table) as Name[]).find((name) => table[name] === code)
}

/** For messages: `ALLOW User:alice from * to READ TOPIC orders (LITERAL)`. */
export function formatAcl(acl: Acl): string {
  const permission = nameOfCode(permissionTypes, acl.permissionType)
  const operation = nameOfCode(operations, acl.operation)
  const type = nameOfCode(resourceTypes, acl.resourceType)
  const pattern = nameOfCode(patternTypes, acl.patternType)
  return `${permission} ${acl.principal} from ${acl.host} to ${operation} ${type} ${acl.resourceName} (${pattern})`
}

/** Indexes listed ACLs for the authorizer. */
export function imageOf(acls: readonly Acl[]): AclsImage {
  const editor = new AclsEditor(noAcls)
  // DescribeAcls returns no ids, and any distinct ones will do.
  for (const [index, acl] of acls.entries()) editor.add({ ...acl, id: String(index) })
  return editor.finish()
}
