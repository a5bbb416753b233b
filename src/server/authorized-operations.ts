/** The authorized operations in responses (KIP-430). Bit n is the operation with code n. */
import { operations, operationsOf } from '../security/acls/index.ts'
import type { Access, Operation } from '../security/acls/index.ts'

function toBitField(allowed: readonly Operation[]): number {
  return allowed.reduce((bits, operation) => bits | (1 << operations[operation]), 0)
}

/** What handlers report. With an authorizer, the API's rule replaces these values. */
export const ALL_TOPIC_OPERATIONS = toBitField(operationsOf.TOPIC)
export const ALL_CLUSTER_OPERATIONS = toBitField(operationsOf.CLUSTER)

export function authorizedOperationsOn(
  access: Access,
  type: 'TOPIC' | 'GROUP',
  name: string,
): number {
  return toBitField(operationsOf[type].filter((operation) => access.has(operation, type, name)))
}

/** Corrects the cluster's operations, if the response has them. Without DESCRIBE there are none. */
export function withClusterOperations<
  R extends { readonly clusterAuthorizedOperations?: number | undefined },
>(access: Access, response: R): R {
  if (response.clusterAuthorizedOperations === undefined) return response
  const candidates = access.has('DESCRIBE', 'CLUSTER') ? operationsOf.CLUSTER : []
  const allowed = candidates.filter((operation) => access.has(operation, 'CLUSTER'))
  return { ...response, clusterAuthorizedOperations: toBitField(allowed) }
}
