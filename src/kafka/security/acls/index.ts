export { patternTypes } from '#kafka/metadata'
export {
  ANY,
  ANY_USER,
  CLUSTER_NAME,
  formatAcl,
  imageOf,
  nameOfCode,
  operations,
  operationsOf,
  permissionTypes,
  resourceTypes,
  WILDCARD,
} from './acl.ts'
export type { Acl, Operation, ResourceType } from './acl.ts'
export { isRange, rangeProblem } from './address-range.ts'
export { appliesTo, authorize, covers, mayWriteSomeTopic } from './authorize.ts'
export type { Caller, Policy } from './authorize.ts'
export { whyAclNeverMatches } from './never-matches.ts'
export { Audit, Authorizer } from './authorizer.ts'
export type { Access, Permission } from './authorizer.ts'
export { candidateAcls, filterProblem, matchesFilter } from './filter.ts'
export { authorizerProblem, authorizerSettings, hasAuthorizer, superUsersOf } from './settings.ts'
export type { AclFilter } from './filter.ts'
