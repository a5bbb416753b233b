/** Lists, creates and deletes ACLs. The functions throw KafkaError. */
import {
  CreateAclsRequest,
  CreateAclsResponse,
  DeleteAclsRequest,
  DeleteAclsResponse,
  DescribeAclsRequest,
  DescribeAclsResponse,
} from '#kafka/protocol'
import { ANY } from '#kafka/security/acls'
import type { Acl, AclFilter } from '#kafka/security/acls'
import type { ClusterClient } from '../cluster-client.ts'
import { checkError } from '../errors.ts'

export interface AclResult extends Acl {
  readonly errorCode: number
  readonly errorMessage: string | null
}

/** Matches the ACLs that have exactly these parts. A missing part matches everything. */
function exactFilter(acl: Partial<Acl>): AclFilter {
  return {
    resourceTypeFilter: acl.resourceType ?? ANY,
    resourceNameFilter: acl.resourceName ?? null,
    patternTypeFilter: acl.patternType ?? ANY,
    principalFilter: acl.principal ?? null,
    hostFilter: acl.host ?? null,
    operation: acl.operation ?? ANY,
    permissionType: acl.permissionType ?? ANY,
  }
}

export async function listAcls(client: ClusterClient): Promise<Acl[]> {
  const answer = await client.send(DescribeAclsRequest, DescribeAclsResponse, exactFilter({}))
  checkError(answer.errorCode, 'list the ACLs', answer.errorMessage)
  return answer.resources.flatMap(({ acls, ...resource }) =>
    acls.map((entry) => ({ ...resource, ...entry })),
  )
}

/** Creating an ACL that exists is a success. */
export async function createAcls(
  client: ClusterClient,
  acls: readonly Acl[],
): Promise<AclResult[]> {
  const creations = acls.map((acl) => ({ ...acl, resourcePatternType: acl.patternType }))
  const { results } = await client.send(CreateAclsRequest, CreateAclsResponse, { creations })
  // A missing permission or authorizer fails all of them alike, so report it once.
  const [first] = results
  if (first !== undefined && results.every(({ errorCode }) => errorCode === first.errorCode))
    checkError(first.errorCode, 'create ACLs', first.errorMessage)
  return acls.map((acl, index) => ({
    ...acl,
    errorCode: -1,
    errorMessage: null,
    ...results[index],
  }))
}

/** Deletes the ACLs that have all parts of one of `wanted`, and returns them. */
export async function deleteAcls(
  client: ClusterClient,
  wanted: readonly Partial<Acl>[],
): Promise<AclResult[]> {
  const { filterResults } = await client.send(DeleteAclsRequest, DeleteAclsResponse, {
    filters: wanted.map(exactFilter),
  })
  return filterResults.flatMap(({ errorCode, errorMessage, matchingAcls }) => {
    checkError(errorCode, 'delete ACLs', errorMessage)
    return matchingAcls
  })
}
