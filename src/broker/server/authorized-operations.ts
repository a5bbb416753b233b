/**
 * Computes the bit fields with which responses list the operations that the caller may perform on a
 * topic, a group or the cluster (KIP-430). Bit n is the operation with code n.
 */
import { operations, operationsOf } from '#kafka/security/acls'
import type { Access, Operation } from '#kafka/security/acls'

function toBitField(allowed: readonly Operation[]): number {
  return allowed.reduce((bits, operation) => bits | (1 << operations[operation]), 0)
}

/**
 * Handlers report all operations as allowed. If there is an authorizer, the handler's authorization
 * rule then replaces these values.
 */
export const ALL_TOPIC_OPERATIONS = toBitField(operationsOf.TOPIC)
export const ALL_CLUSTER_OPERATIONS = toBitField(operationsOf.CLUSTER)

export function authorizedOperationsOn(
  access: Access,
  type: 'TOPIC' | 'GROUP',
  name: string,
): number {
  return toBitField(
    operationsOf[type].filter((operation) => access.isAuthorizedUnaudited(operation, type, name)),
  )
}

/**
 * Replaces `clusterAuthorizedOperations`, if the response has that field, with what the ACLs allow.
 * A caller without DESCRIBE on the cluster is shown no operations.
 */
export function withClusterOperations<
  R extends { readonly clusterAuthorizedOperations?: number | undefined },
>(access: Access, response: R): R {
  if (response.clusterAuthorizedOperations === undefined) return response
  const candidates = access.isAuthorizedUnaudited('DESCRIBE', 'CLUSTER') ? operationsOf.CLUSTER : []
  const allowed = candidates.filter((operation) =>
    access.isAuthorizedUnaudited(operation, 'CLUSTER'),
  )
  return { ...response, clusterAuthorizedOperations: toBitField(allowed) }
}
