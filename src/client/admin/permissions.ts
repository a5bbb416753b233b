/**
 * Checks the caller's permissions before an operation of several steps begins, so that the
 * operation does not fail halfway. The check uses the authorized operations that a broker reports
 * (KIP-430). If the broker does not report them, the check passes, and a step may still be denied.
 */
import {
  DescribeClusterRequest,
  DescribeClusterResponse,
  DescribeGroupsRequest,
  DescribeGroupsResponse,
  errorCodes,
  MetadataRequest,
  MetadataResponse,
} from '#kafka/protocol'
import { withRetries } from '../backoff.ts'
import type { ClusterClient } from '../cluster-client.ts'
import { MissingPermissionError } from '../errors.ts'
import { askCoordinator } from './groups.ts'
import { createTopics } from './topics.ts'

/** Kafka's codes of the operations. Importing those of `kafka/security/acls` would load the authorizer. */
const BITS = {
  READ: 3,
  WRITE: 4,
  DELETE: 6,
  ALTER: 7,
  DESCRIBE: 8,
  DESCRIBE_CONFIGS: 10,
  ALTER_CONFIGS: 11,
}
type Permission = keyof typeof BITS

/** From version 6 on, DescribeGroups answers only for classic groups. */
const ANY_GROUP_VERSION = 5

/**
 * Throws KafkaError TOPIC_AUTHORIZATION_FAILED with all that is missing. The topics need not exist.
 *
 * @param action follows "Cannot"
 */
export async function checkTopicPermissions(
  client: ClusterClient,
  action: string,
  names: readonly string[],
  permissions: readonly Permission[],
): Promise<void> {
  const { topics } = await withRetries(client, () =>
    client.send(MetadataRequest, MetadataResponse, {
      topics: names.map((name) => ({ name })),
      allowAutoTopicCreation: false,
      includeTopicAuthorizedOperations: true,
    }),
  )
  const { TOPIC_AUTHORIZATION_FAILED } = errorCodes
  const lacks = topics.flatMap(({ name, errorCode, topicAuthorizedOperations: bits }) => {
    const missing =
      errorCode === TOPIC_AUTHORIZATION_FAILED
        ? permissions
        : permissions.filter((it) => isMissingPermission(it, bits))
    return missing.length === 0 ? [] : [`${missing.join(', ')} on topic '${name}'`]
  })
  if (lacks.length > 0) throw refusal(TOPIC_AUTHORIZATION_FAILED, action, lacks.join(', and '))
}

/** As {@link checkTopicPermissions}, but by a trial, because CREATE on the cluster is enough too. */
export async function checkMayCreateTopics(
  client: ClusterClient,
  action: string,
  names: readonly string[],
): Promise<void> {
  const topics = names.map((name) => ({ name }))
  const trials = await withRetries(client, () =>
    createTopics(client, topics, { validateOnly: true }),
  )
  const denied = trials.find((it) => it.errorCode === errorCodes.TOPIC_AUTHORIZATION_FAILED)
  if (denied !== undefined)
    throw refusal(denied.errorCode, action, `CREATE on topic '${denied.name}'`)
}

/** Throws KafkaError GROUP_AUTHORIZATION_FAILED. */
export async function checkGroupPermission(
  client: ClusterClient,
  action: string,
  group: string,
  permission: Permission,
): Promise<void> {
  const request = { groups: [group], includeAuthorizedOperations: true }
  const { groups } = await askCoordinator(client, group, (node) =>
    node.send(DescribeGroupsRequest, DescribeGroupsResponse, request, {
      versionMax: ANY_GROUP_VERSION,
    }),
  )
  const { GROUP_AUTHORIZATION_FAILED } = errorCodes
  for (const { errorCode, authorizedOperations } of groups) {
    if (
      errorCode === GROUP_AUTHORIZATION_FAILED ||
      isMissingPermission(permission, authorizedOperations)
    )
      throw refusal(GROUP_AUTHORIZATION_FAILED, action, `${permission} on group '${group}'`)
  }
}

/** Throws KafkaError CLUSTER_AUTHORIZATION_FAILED. */
export async function checkClusterPermissions(
  client: ClusterClient,
  action: string,
  permissions: ReadonlyArray<'ALTER' | 'ALTER_CONFIGS'>,
): Promise<void> {
  const { clusterAuthorizedOperations: bits } = await withRetries(client, () =>
    client.send(DescribeClusterRequest, DescribeClusterResponse, {
      includeClusterAuthorizedOperations: true,
    }),
  )
  // ALTER implies DESCRIBE, without which a caller is shown no operations.
  const missing = permissions.filter(
    (it) => (bits === 0 && it === 'ALTER') || isMissingPermission(it, bits),
  )
  if (missing.length > 0)
    throw refusal(
      errorCodes.CLUSTER_AUTHORIZATION_FAILED,
      action,
      `${missing.join(', ')} on the cluster`,
    )
}

/** Whoever gets a description may describe, so bits without DESCRIBE say nothing. */
export function isMissingPermission(permission: Permission, bits: number): boolean {
  const has = (it: Permission): boolean => (bits & (1 << BITS[it])) !== 0
  return has('DESCRIBE') && !has(permission)
}

function refusal(errorCode: number, action: string, lacks: string): MissingPermissionError {
  return new MissingPermissionError(
    errorCode,
    action,
    `this user lacks ${lacks}. Nothing was changed`,
  )
}
