import { expect, test } from 'vitest'
import { ask, grant } from '../../harness/permissions/requests.ts'
import { inWorld } from '../../queue/queue-world.fixture.ts'
import {
  checkClusterPermissions,
  checkGroupPermission,
  checkMayCreateTopics,
  checkTopicPermissions,
} from '../../../src/client/admin/permissions.ts'
import { createTopic } from '../../../src/client/admin/topics.ts'

test(
  'a check before an operation names each missing permission, also to a user who may describe',
  inWorld(async (world) => {
    await createTopic(world.client(), { name: 'q', partitions: 1 })
    const allow = async (...permissions: string[]) => {
      const creations = permissions.map((it) =>
        grant('alice', it, it.endsWith('CLUSTER') ? {} : { resourceName: 'q' }),
      )
      await ask(await world.admin(), 'CreateAcls', { creations })
      await world.sleep(100)
    }
    const alice = world.client('alice')
    const lacks = async () => {
      const checks = await Promise.allSettled([
        checkTopicPermissions(alice, 'act', ['q'], ['READ', 'DELETE']),
        checkMayCreateTopics(alice, 'act', ['q2']),
        checkGroupPermission(alice, 'act', 'q', 'DELETE'),
        checkClusterPermissions(alice, 'act', ['ALTER']),
      ])
      return checks.flatMap((it) =>
        it.status === 'rejected' ? (/lacks (.*)\. Nothing/.exec(it.reason)?.[1] ?? it.reason) : [],
      )
    }
    await allow('READ TOPIC', 'DESCRIBE GROUP', 'DESCRIBE CLUSTER')
    expect(await lacks()).toEqual([
      "DELETE on topic 'q'",
      "CREATE on topic 'q2'",
      "DELETE on group 'q'",
      'ALTER on the cluster',
    ])
    await allow('DELETE TOPIC', 'CREATE TOPIC', 'DELETE GROUP', 'ALTER CLUSTER')
    expect(await lacks()).toEqual([])
  }),
)
