export { createAcls, deleteAcls, listAcls } from './acls.ts'
export { deleteCredential, listUsers, setPassword } from './users.ts'
export type { AclResult } from './acls.ts'
export type { Credential } from './users.ts'
