export { createAcls, deleteAcls, listAcls } from './acls.ts'
export type { AclResult } from './acls.ts'
export {
  CA_FILE,
  clientSettings,
  findScramListener,
  groupHints,
  NO_SCRAM_LISTENER,
} from './client-settings.ts'
export {
  leftBehind,
  planAclCreation,
  planAclDeletion,
  planPasswordChange,
  planUserCreation,
  planUserDeletion,
} from './plans.ts'
export type { Plan } from './plans.ts'
export {
  aclsOf,
  aclTexts,
  appliesToPrincipal,
  appliesToResource,
  checkCanMatch,
  isRole,
  joinOperations,
  principalOf,
  serviceAcls,
  wordsOf,
} from './rules.ts'
export type { AclWords, Grantee, Resource } from './rules.ts'
export { aclsIfAny, callerOf, readPolicy } from './setup.ts'
export {
  createAllAcls,
  credentialsOf,
  generatePassword,
  newCredentials,
  NO_USER,
  renewedCredentials,
  storePassword,
} from './user-changes.ts'
export type { CredentialChoice, StoredPassword } from './user-changes.ts'
export { deleteCredential, listUsers, setPassword } from './users.ts'
export type { Credential } from './users.ts'
