/** The administrator's random changes to ACLs and SCRAM users. */
import type { Prng } from '#foundation/base'
import * as m from '#kafka/protocol'
import type { NodeConnection } from '#kafka/rpc'
import { ALLOW, DENY, GROUP, LITERAL, OPERATIONS, PREFIXED, TOPIC } from './model.ts'
import { TOPICS, USERS } from './profile.ts'
import { upsertionOf } from './users.ts'

const ANY = 1
const PRINCIPALS = [...USERS, '*'].map((user) => `User:${user}`)

export function changeSomething(node: NodeConnection, prng: Prng): Promise<unknown> {
  if (prng.chance(0.1)) return changeUser(node, prng)
  return prng.chance(0.6) ? createAcls(node, prng) : deleteAcls(node, prng)
}

function createAcls(node: NodeConnection, prng: Prng): Promise<unknown> {
  const creations = Array.from({ length: prng.int(2, 8) }, () => ({
    resourceType: prng.chance(0.85) ? TOPIC : GROUP,
    resourceName: prng.pick([...TOPICS, 'a', '*']),
    resourcePatternType: prng.pick([LITERAL, PREFIXED]),
    principal: prng.pick(PRINCIPALS),
    host: '*',
    operation: prng.pick(Object.values(OPERATIONS)),
    permissionType: prng.chance(0.8) ? ALLOW : DENY,
  }))
  return node.send(m.CreateAclsRequest, m.CreateAclsResponse, { creations })
}

function deleteAcls(node: NodeConnection, prng: Prng): Promise<unknown> {
  const filter = {
    resourceTypeFilter: ANY,
    resourceNameFilter: null,
    patternTypeFilter: ANY,
    principalFilter: prng.pick([...PRINCIPALS, null]),
    hostFilter: null,
    operation: ANY,
    permissionType: prng.pick([ANY, DENY]),
  }
  return node.send(m.DeleteAclsRequest, m.DeleteAclsResponse, { filters: [filter] })
}

async function changeUser(node: NodeConnection, prng: Prng): Promise<unknown> {
  const users = [await upsertionOf(prng.pick(USERS))]
  const draft = prng.chance(0.3)
    ? { deletions: users, upsertions: [] }
    : { deletions: [], upsertions: users }
  return node.send(m.AlterUserScramCredentialsRequest, m.AlterUserScramCredentialsResponse, draft)
}
