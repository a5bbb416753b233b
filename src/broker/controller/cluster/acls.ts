/** CreateAcls and DeleteAcls (AclControlManager in Apache Kafka). Each request is one batch. */
import { ADDRESS_RANGES_SINCE, metadataRecord, patternKey, patternTypes } from '#kafka/metadata'
import type { AclImage, AclsImage, MetadataImage } from '#kafka/metadata'
import { CreateAclsApi, DeleteAclsApi, errorCodes } from '#kafka/protocol'
import type {
  CreateAclsRequest,
  CreateAclsResponse,
  DeleteAclsRequest,
  DeleteAclsResponse,
} from '#kafka/protocol'
import {
  candidateAcls,
  CLUSTER_NAME,
  filterProblem,
  hasAuthorizer,
  isRange,
  matchesFilter,
  nameOfCode,
  operations,
  permissionTypes,
  rangeProblem,
  resourceTypes,
} from '#kafka/security/acls'
import type { Acl } from '#kafka/security/acls'
import { errorFields, errorResponse, noError } from '../decision.ts'
import type { ApiError, ControllerContext, Decision, RequestOf, ResponseOf } from '../decision.ts'
import { levelRefusal } from './update-features.ts'

type Creation = RequestOf<typeof CreateAclsRequest>
type Created = ResponseOf<typeof CreateAclsResponse>
type Deletion = RequestOf<typeof DeleteAclsRequest>
type Deleted = ResponseOf<typeof DeleteAclsResponse>

const ACLS_PER_REQUEST_MAX = 10_000
/** Limits how long the filters of one request block the event loop. */
const COMPARISONS_MAX = 2_000_000

const NO_AUTHORIZER: ApiError = {
  code: errorCodes.SECURITY_DISABLED,
  message: 'The controller has no authorizer: set authorizer.class.name on every node',
}
const TOO_MANY: ApiError = {
  code: errorCodes.POLICY_VIOLATION,
  message: `Cannot create or delete more than ${ACLS_PER_REQUEST_MAX} ACLs in one request`,
}
const TOO_COSTLY: ApiError = {
  code: errorCodes.POLICY_VIOLATION,
  message: 'Cannot apply so many filters to so many ACLs: send fewer filters, or name principals',
}

/** Creating an ACL that exists succeeds and writes nothing. */
export function createAcls(
  image: MetadataImage,
  request: Creation,
  { broker, newUuid }: Pick<ControllerContext, 'broker' | 'newUuid'>,
): Decision<Created> {
  const refuse = (error: ApiError) => ({
    records: [],
    response: errorResponse(CreateAclsApi, request, error),
  })
  if (!hasAuthorizer(broker)) return refuse(NO_AUTHORIZER)
  if (request.creations.length > ACLS_PER_REQUEST_MAX) return refuse(TOO_MANY)
  const noRanges = levelRefusal(image, ADDRESS_RANGES_SINCE, 'An ACL for a range of addresses')
  const created = new Map<string, Acl>()
  const results = request.creations.map(({ resourcePatternType: patternType, ...rest }) => {
    const acl = { ...rest, patternType }
    const problem = problemOf(acl)
    if (problem !== null) return invalid(`Cannot create the ACL: ${problem}`)
    if (noRanges !== null && isRange(acl.host)) return errorFields(noRanges)
    if (!exists(image.acls, acl)) created.set(JSON.stringify(acl), acl)
    return errorFields(noError)
  })
  const records = Array.from(created.values(), (acl) =>
    metadataRecord('accessControlEntry', { id: newUuid(), ...acl }),
  )
  return { records, response: { results } }
}

export function deleteAcls(
  { acls }: MetadataImage,
  request: Deletion,
  { broker }: Pick<ControllerContext, 'broker'>,
): Decision<Deleted> {
  const refuse = (error: ApiError) => ({
    records: [],
    response: errorResponse(DeleteAclsApi, request, error),
  })
  if (!hasAuthorizer(broker)) return refuse(NO_AUTHORIZER)
  const filterResults: Array<Deleted['filterResults'][number]> = []
  const deleted: AclImage[] = []
  let comparisons = 0
  for (const filter of request.filters) {
    if (comparisons > COMPARISONS_MAX) return refuse(TOO_COSTLY)
    const problem = filterProblem(filter)
    if (problem !== null) {
      filterResults.push({ ...invalid(problem), matchingAcls: [] })
      continue
    }
    const candidates = candidateAcls(acls, filter)
    comparisons += candidates.length
    const matching = candidates.filter((acl) => matchesFilter(acl, filter))
    if (deleted.length + matching.length > ACLS_PER_REQUEST_MAX) return refuse(TOO_MANY)
    deleted.push(...matching)
    const ok = errorFields(noError)
    filterResults.push({ ...ok, matchingAcls: matching.map((acl) => ({ ...acl, ...ok })) })
  }
  const records = Array.from(new Set(deleted), ({ id }) =>
    metadataRecord('removeAccessControlEntry', { id }),
  )
  return { records, response: { filterResults } }
}

function invalid(message: string): ReturnType<typeof errorFields> {
  return errorFields({ code: errorCodes.INVALID_REQUEST, message })
}

/** As in Kafka, the principal's type is not checked, and a host may be any name. */
function problemOf(acl: Acl): string | null {
  const { LITERAL, PREFIXED } = patternTypes
  const parts = [
    ['resource type', resourceTypes, acl.resourceType],
    ['pattern type', { LITERAL, PREFIXED }, acl.patternType],
    ['operation', operations, acl.operation],
    ['permission type', permissionTypes, acl.permissionType],
  ] as const
  for (const [part, table, code] of parts) {
    if (nameOfCode<string>(table, code) !== undefined) continue
    return `found the ${part} ${code}, wanted one of ${Object.keys(table).join(', ')}`
  }
  if (acl.resourceName === '') return 'the resource name is empty'
  if (acl.resourceType === resourceTypes.CLUSTER && acl.resourceName !== CLUSTER_NAME) {
    return `the cluster's name is ${CLUSTER_NAME}, not '${acl.resourceName}'`
  }
  if (!acl.principal.includes(':'))
    return `found the principal '${acl.principal}', wanted User:name`
  if (acl.host === '') return 'the host is empty; * means every host'
  return isRange(acl.host) ? rangeProblem(acl.host) : null
}

function exists({ byPrincipal }: AclsImage, acl: Acl): boolean {
  const key = patternKey(acl.resourceType, acl.patternType, acl.resourceName)
  return (byPrincipal.get(acl.principal)?.get(key) ?? []).some(
    ({ host, operation, permissionType }) =>
      host === acl.host && operation === acl.operation && permissionType === acl.permissionType,
  )
}
