/**
 * Finds out whether the user may see all transactional ids. Brokers silently leave out the ids that
 * a user may not describe.
 */
import { randomUuid } from '#foundation/base'
import {
  DescribeTransactionsRequest,
  DescribeTransactionsResponse,
  errorCodes,
} from '#kafka/protocol'
import { patternTypes, resourceTypes } from '#kafka/security/acls'
import type { ClusterClient } from '../cluster-client.ts'
import { nullOnError } from '../partial.ts'
import { aclsIfAny } from '../security/index.ts'

/**
 * Whether a listing of transactional ids is whole for this user. It asks any broker about an id that
 * nobody has, and about one for each pattern in the ACLs, if it may read them. A broker checks the
 * permission before it looks for the id.
 */
export async function seesAllTransactionalIds(client: ClusterClient): Promise<boolean> {
  const unused = randomUuid((count) => client.io.entropy.randomBytes(count))
  const named = ((await nullOnError(aclsIfAny(client), () => {})) ?? [])
    .filter(({ resourceType }) => resourceType === resourceTypes.TRANSACTIONAL_ID)
    .map((it) => it.resourceName + (it.patternType === patternTypes.PREFIXED ? unused : ''))
  const { transactionStates } = await client.send(
    DescribeTransactionsRequest,
    DescribeTransactionsResponse,
    { transactionalIds: [...new Set([unused, ...named])] },
  )
  return transactionStates.every(
    ({ errorCode }) => errorCode !== errorCodes.TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
  )
}
