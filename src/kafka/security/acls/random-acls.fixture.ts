/** Random ACLs and questions over few names, so that patterns often overlap. For tests. */
import { randomUuid } from '#foundation/base'
import type { Prng } from '#foundation/base'
import { applyRecords, emptyImage, metadataRecord } from '#kafka/metadata'
import type { AclImage, AclsImage } from '#kafka/metadata'
import { operations, resourceTypes } from './acl.ts'
import type { Operation, ResourceType } from './acl.ts'

const USERS = ['User:a', 'User:a', 'User:b', 'User:A', 'user:a', 'User:root']
const HOSTS = ['10.0.0.1', '10.0.0.2', '0:0:0:0:0:0:0:1']
const NAMES = ['*', '*a', 'a', 'aa', 'ab', 'aba', 'abb', 'abab', 'b', 'ba', 'é', 'hard']
const TYPES = Object.keys(resourceTypes) as ResourceType[]
const OPERATIONS = Object.keys(operations).filter((name) => name !== 'ALL') as Operation[]

export function randomQuestion(prng: Prng) {
  return {
    caller: { principal: prng.pick(USERS), clientHost: prng.pick(HOSTS) },
    operation: prng.pick<Operation>([
      'WRITE',
      'DESCRIBE',
      prng.pick(OPERATIONS),
      prng.pick(OPERATIONS),
    ]),
    type: prng.pick<ResourceType>(['TOPIC', 'TOPIC', prng.pick(TYPES)]),
    name: prng.pick(NAMES),
  }
}

function randomAcl(prng: Prng): AclImage {
  const { caller, operation, type, name } = randomQuestion(prng)
  return {
    id: randomUuid((size) => prng.bytes(size)),
    resourceType: resourceTypes[type],
    resourceName: name,
    patternType: prng.pick([3, 4]),
    principal: prng.pick([...USERS, 'User:*', 'User:*']),
    host: prng.pick(['*', '*', '*', caller.clientHost, caller.clientHost, 'localhost']),
    operation: operations[prng.pick([operation, operation, operation, 'ALL'] as const)],
    permissionType: prng.pick([2, 3, 3]),
  }
}

/** Adds ACLs and then removes some, so that the indexes have been through both. */
export function randomAcls(prng: Prng): { list: AclImage[]; acls: AclsImage } {
  const added = Array.from({ length: prng.pick([3, 10, 40, 120]) }, () => randomAcl(prng))
  const removed = added.filter(() => prng.pick([true, false, false]))
  const full = applyRecords(
    emptyImage,
    added.map((acl) => metadataRecord('accessControlEntry', acl)),
  )
  const { acls } = applyRecords(
    full,
    removed.map(({ id }) => metadataRecord('removeAccessControlEntry', { id })),
  )
  return { list: added.filter((acl) => !removed.includes(acl)), acls }
}
