/** Builds a request of any API about the topic `topic`, the group `group` and the transaction `txn`. */
import { present } from '#foundation/base'
import type { Shape, Type } from '#kafka/codec'
import { apis } from '#kafka/protocol'
import type { Api } from '#kafka/protocol'
import { buildBatch } from '#kafka/records'
import type { NodeConnection } from '#kafka/rpc'
import { operations, patternTypes, permissionTypes, resourceTypes } from '#kafka/security/acls'
import type { Operation, ResourceType } from '#kafka/security/acls'

/** Values by field name, at any depth of the request. */
export type Fields = Readonly<Record<string, unknown>>

function all(names: string, value: unknown): Fields {
  return Object.fromEntries(names.split(' ').map((name) => [name, value]))
}

export const USUAL: Fields = {
  ...all('name topic topicName resourceName', 'topic'),
  ...all('groupId key', 'group'),
  ...all('transactionalId v3AndBelowTransactionalId', 'txn'),
  ...all('timeoutMs transactionTimeoutMs sessionTimeoutMs', 600_000),
  ...all('brokerId controllerId voterId', 99),
  ...all('acks replicaId timestamp numPartitions replicationFactor', -1),
  ...all('resourceType resourceTypeFilter operation permissionType', 2),
  ...all('clientSoftwareName clientSoftwareVersion protocolType protocolName', 'test'),
  ...all('assignments configs forgottenTopicsData resourceTypes upsertions', []),
  ...all('statesFilter typesFilter stateFilters producerIdFilters', []),
  ...all('includeAuthorizedOperations includeTopicAuthorizedOperations', true),
  ...all('includeClusterAuthorizedOperations validateOnly', true),
  principal: 'User:nobody',
  partitionMaxBytes: 1_000_000,
  records: buildBatch([{ key: null, value: Buffer.from('v') }]),
}

/** The one element of these arrays of strings. */
const ELEMENTS: Fields = {
  ...all('groups groupIds groupsNames coordinatorKeys', 'group'),
  transactionalIds: 'txn',
}

/** Each array gets one element, and each other field its default. */
function fill(shape: Shape, fields: Fields): Fields {
  const valueOf = (name: string, type: Type): unknown => {
    if (type.element !== undefined) return [valueOf(name, type.element)]
    return type.fields === undefined ? (ELEMENTS[name] ?? type.initial) : fill(type.fields, fields)
  }
  const entries = Object.entries(shape).map(([name, field]) => {
    if (name in fields) return [name, fields[name]]
    if (!('options' in field)) return [name, valueOf(name, field)]
    return [name, 'default' in field.options ? field.options.default : valueOf(name, field.type)]
  })
  return Object.fromEntries(entries) as Fields
}

export function apiNamed(name: string): Api {
  return present(
    [...apis.values()].find((api) => api.name === name),
    `No API is named ${name}`,
  )
}

export function requestOf(api: string, fields: Fields = {}): Fields {
  return fill(apiNamed(api).request.shape, { ...USUAL, ...fields })
}

export function ask(
  connection: NodeConnection,
  api: string,
  fields: Fields = {},
  versionMax = Infinity,
): Promise<unknown> {
  const { request, response } = apiNamed(api)
  return connection.send(request, response, requestOf(api, fields), { versionMax })
}

/** The values of all fields with a matching name, at any depth. */
export function valuesIn(response: unknown, name: RegExp): unknown[] {
  if (typeof response !== 'object' || response === null || Buffer.isBuffer(response)) return []
  return Object.entries(response).flatMap(([key, value]: [string, unknown]) =>
    name.test(key) ? [value] : valuesIn(value, name),
  )
}

export function errorsIn(response: unknown): number[] {
  return valuesIn(response, /errorCode$/i).filter((code) => code !== 0) as number[]
}

const NAMES: Fields = {
  TOPIC: 'topic',
  GROUP: 'group',
  TRANSACTIONAL_ID: 'txn',
  CLUSTER: 'kafka-cluster',
}

/** An entry of CreateAcls that allows `need`, such as `READ TOPIC`. Topics are named by prefix. */
export function grant(user: string, need: string, changes: Fields = {}): Fields {
  const [operation, type] = need.split(' ') as [Operation, ResourceType]
  return {
    resourceType: resourceTypes[type],
    resourceName: NAMES[type],
    resourcePatternType: type === 'TOPIC' ? patternTypes.PREFIXED : patternTypes.LITERAL,
    principal: `User:${user}`,
    host: '*',
    operation: operations[operation],
    permissionType: permissionTypes.ALLOW,
    ...changes,
  }
}
