/** The APIs that describe ACLs, quotas and SCRAM users. `controller-requests.ts` changes them. */
import { Yielder } from '#foundation/io'
import type { Draft } from '#kafka/codec'
import { patternKey } from '#kafka/metadata'
import type { ScramImage } from '#kafka/metadata'
import {
  DescribeAclsApi,
  DescribeClientQuotasApi,
  DescribeUserScramCredentialsApi,
  errorCodes,
} from '#kafka/protocol'
import type { DescribeUserScramCredentialsResponse } from '#kafka/protocol'
import {
  candidateAcls,
  filterProblem as aclFilterProblem,
  matchesFilter as matchesAclFilter,
} from '#kafka/security/acls'
import type { Acl } from '#kafka/security/acls'
import {
  filterProblem,
  inResponseOrder,
  matchesFilter,
  valuesInResponseOrder,
} from '#kafka/security/quotas'
import { SCRAM_MECHANISMS } from '#kafka/security/sasl'
import { errorResponse } from '#broker/controller'
import { requireClusterAcl } from '../authorization.ts'
import { defineHandler } from '../handler.ts'
import type { NodeServices } from '../services.ts'

type ResourceAcls = Pick<Acl, 'resourceType' | 'patternType' | 'resourceName'> & { acls: Acl[] }
type ScramUserResult = Draft<typeof DescribeUserScramCredentialsResponse>['results'][number]

/** The ACLs that match a filter, grouped by resource pattern (KIP-140). */
export const describeAcls = defineHandler(DescribeAclsApi, {
  coalescesIdenticalRequests: true,
  estimateResponseElements: (services: NodeServices) => services.image().acls.byId.size,
  authorize: requireClusterAcl('DESCRIBE'),
  async handle(services: NodeServices, filter, { scheduler }) {
    if (services.authorizer === null) {
      const errorMessage = 'This node has no authorizer: set authorizer.class.name on every node'
      return DescribeAclsApi.refuse(filter, errorCodes.SECURITY_DISABLED, errorMessage)
    }
    const errorMessage = aclFilterProblem(filter)
    if (errorMessage !== null) {
      return DescribeAclsApi.refuse(filter, errorCodes.INVALID_REQUEST, errorMessage)
    }
    const resources = new Map<string, ResourceAcls>()
    await new Yielder(scheduler).map(candidateAcls(services.image().acls, filter), (acl) => {
      if (!matchesAclFilter(acl, filter)) return
      const { resourceType, patternType, resourceName } = acl
      const key = patternKey(resourceType, patternType, resourceName)
      const resource = resources.get(key) ?? { resourceType, patternType, resourceName, acls: [] }
      resource.acls.push(acl)
      resources.set(key, resource)
    })
    return { errorCode: errorCodes.NONE, errorMessage, resources: [...resources.values()] }
  },
})

/** The quotas whose entities match a filter (KIP-546). */
export const describeClientQuotas = defineHandler(DescribeClientQuotasApi, {
  coalescesIdenticalRequests: true,
  // For the response's memory estimate, each quota counts as three array elements: the entry, its
  // entity and its values.
  estimateResponseElements: (broker) => 3 * broker.image().clientQuotas.byKey.size,
  authorize: requireClusterAcl('DESCRIBE_CONFIGS'),
  handle(broker, filter) {
    const problem = filterProblem(filter)
    if (problem !== null) return errorResponse(DescribeClientQuotasApi, filter, problem)
    const entries = [...broker.image().clientQuotas]
      .filter(({ entity }) => matchesFilter(filter, entity))
      // Sort a user's quota before the quotas of that user's client ids, as the test suites of
      // client libraries expect.
      .sort((a, b) => a.entity.length - b.entity.length)
      .map(({ entity, values }) => ({
        entity: inResponseOrder(entity),
        values: valuesInResponseOrder(values),
      }))
    return { errorCode: errorCodes.NONE, errorMessage: null, entries }
  },
})

/** Describes the SCRAM mechanisms and iteration counts of users (KIP-554). */
export const describeUserScramCredentials = defineHandler(DescribeUserScramCredentialsApi, {
  coalescesIdenticalRequests: true,
  estimateResponseElements: (broker, { users }) =>
    2 * (users?.length || broker.image().scram.byKey.size),
  authorize: requireClusterAcl('DESCRIBE'),
  handle(broker, { users }) {
    const { scram } = broker.image()
    const requestedNames = (users ?? []).map(({ name }) => name)
    const names =
      requestedNames.length > 0
        ? requestedNames
        : new Set([...scram].map(({ name }) => name).sort())
    const results = new Map<string, ScramUserResult>()
    for (const user of names) {
      const result = results.has(user)
        ? userError(user, errorCodes.DUPLICATE_RESOURCE, 'The request names this user twice')
        : describeUser(scram, user)
      results.set(user, result)
    }
    return { errorCode: errorCodes.NONE, errorMessage: null, results: [...results.values()] }
  },
})

function describeUser(scram: ScramImage, user: string): ScramUserResult {
  const credentialInfos = SCRAM_MECHANISMS.flatMap(
    ({ type }) => scram.credential(type, user) ?? [],
  ).map(({ mechanism, iterations }) => ({ mechanism, iterations }))
  if (credentialInfos.length === 0)
    return userError(user, errorCodes.RESOURCE_NOT_FOUND, 'The user has no SCRAM credential')
  return { user, errorCode: errorCodes.NONE, errorMessage: null, credentialInfos }
}

function userError(user: string, errorCode: number, errorMessage: string): ScramUserResult {
  return { user, errorCode, errorMessage, credentialInfos: [] }
}
