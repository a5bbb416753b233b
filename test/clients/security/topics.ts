import {
  CreateAclsRequest,
  CreateAclsResponse,
  FindCoordinatorRequest,
  FindCoordinatorResponse,
  MetadataRequest,
  MetadataResponse,
} from '#kafka/protocol'
import type { NodeConnection } from '#kafka/rpc'
import { operations, patternTypes, permissionTypes, resourceTypes } from '#kafka/security/acls'
import { createTopics } from '#client/admin'
import { eventually } from '../../harness/eventually.ts'
import { expect } from '../records.ts'
import { PARTITIONS } from './client.ts'
import { USER } from './logins.ts'

const PERMISSIONS = [
  { resourceType: resourceTypes.TOPIC, operation: operations.WRITE },
  { resourceType: resourceTypes.TOPIC, operation: operations.READ },
  { resourceType: resourceTypes.GROUP, operation: operations.READ },
]

/** Creates the user's ACLs, the offsets topic and `names`. Waits until all brokers know them. */
export async function prepareTopics(brokers: NodeConnection[], names: string[]): Promise<void> {
  const [admin] = brokers
  if (admin === undefined) throw new Error('prepare the topics: there is no broker')
  const everywhere = {
    resourceName: '*',
    resourcePatternType: patternTypes.LITERAL,
    host: '*',
    permissionType: permissionTypes.ALLOW,
  }
  const { results } = await admin.send(CreateAclsRequest, CreateAclsResponse, {
    creations: [`User:${USER}`, `User:CN=${USER}`].flatMap((principal) =>
      PERMISSIONS.map((permission) => ({ ...permission, ...everywhere, principal })),
    ),
  })
  expect('ACLs are created', results.every(isOk), results)
  await eventually('a group coordinator', async () => {
    const request = { keyType: 0, coordinatorKeys: ['any'] }
    const found = await admin.send(FindCoordinatorRequest, FindCoordinatorResponse, request)
    return found.coordinators.find(isOk)
  })
  const shape = { partitions: PARTITIONS.length, replicationFactor: 3 }
  const topics = await createTopics(
    admin,
    names.map((name) => ({ name, ...shape })),
  )
  expect('topics are created', topics.every(isOk), topics)
  // The topics come last in the metadata log, so a broker that knows them knows the rest too.
  for (const broker of brokers) {
    await eventually(`the topics on port ${broker.port}`, async () => {
      const known = await broker.send(MetadataRequest, MetadataResponse, { topics: null })
      return names.every((name) => known.topics.some((topic) => topic.name === name)) || undefined
    })
  }
}

function isOk({ errorCode }: { readonly errorCode: number }): boolean {
  return errorCode === 0
}
