/** The APIs that only Highwater has: who hears of them, and who may use them. */
import { expect, test } from 'vitest'
import { ZERO_UUID } from '#foundation/base'
import { errorName } from '#kafka/protocol'
import {
  highwaterApis,
  RestoreAppendRequest,
  RestoreAppendResponse,
} from '#kafka/protocol/extensions'
import type { NodeConnection, RpcError } from '#kafka/rpc'
import { ask, errorsIn, grant, valuesIn } from '../harness/permissions/requests.ts'
import { SecuredWorld } from '../harness/permissions/secured-world.ts'

const REFUSED = 'CLUSTER_AUTHORIZATION_FAILED'

/** A request of each API, and its answer without a permission and with the one that it needs. */
const CASES = {
  HttpCall: {
    request: { method: 'GET', path: '/api/node' },
    needs: 'DESCRIBE CLUSTER',
    answers: [
      expect.stringContaining('Not allowed'),
      expect.stringContaining('does not impersonate a user'),
    ],
  },
  // No ACL helps: only a super user may name another.
  ActAsUser: {
    request: { principal: 'User:admin', clientHost: '::1', secret: '' },
    needs: 'CLUSTER_ACTION CLUSTER',
    answers: ['CLOSED', 'CLOSED'],
  },
  RestoreAppend: {
    request: { timeoutMs: 0, topicId: ZERO_UUID, partitions: [] },
    needs: 'ALTER CLUSTER',
    answers: [REFUSED, ''],
  },
  HoldTransactions: {
    request: { holdMs: 0, partitions: [{ partitionIndex: 0, currentLeaderEpoch: -1 }] },
    needs: 'CLUSTER_ACTION CLUSTER',
    answers: [REFUSED, 'UNKNOWN_TOPIC_OR_PARTITION'],
  },
  LoadSharePartitions: {
    request: { groupId: 'jobs', topics: [{ topicId: ZERO_UUID, partitions: [0] }] },
    needs: 'CLUSTER_ACTION CLUSTER',
    answers: [REFUSED, ''],
  },
  ProbeDisks: { request: {}, needs: 'CLUSTER_ACTION CLUSTER', answers: [REFUSED, ''] },
  AppendAtEnd: {
    request: { topicId: ZERO_UUID, partitionIndex: 0, offset: -1, lastEpoch: -1, batch: null },
    // This right is not enough: test/replicated-log/access.test.ts has those on the topic.
    needs: 'CLUSTER_ACTION CLUSTER',
    answers: ['TOPIC_AUTHORIZATION_FAILED', 'TOPIC_AUTHORIZATION_FAILED'],
  },
  EraseRecords: {
    request: {
      topics: [{ name: 'topic', partitions: [{ partitionIndex: 0, start: 0, end: 0 }] }],
    },
    needs: 'DELETE TOPIC',
    answers: ['TOPIC_AUTHORIZATION_FAILED', 'UNKNOWN_TOPIC_OR_PARTITION'],
  },
  FlushGroup: {
    request: { groupId: 'group' },
    needs: 'READ GROUP',
    answers: ['GROUP_AUTHORIZATION_FAILED', ''],
  },
  DescribeStalls: { request: {}, needs: 'DESCRIBE CLUSTER', answers: [REFUSED, ''] },
} as const

async function answerTo(node: NodeConnection, key: number, request: unknown): Promise<string> {
  const api = highwaterApis.get(key)
  const answer = api && (await node.send(api.request, api.response, request))
  return [...valuesIn(answer, /^body$/), ...errorsIn(answer).map(errorName)].join()
}

test('ApiVersions lists them to our own software, and to no other', () => {
  const world = new SecuredWorld()
  return world.run(async () => {
    await world.start(1)
    const node = await world.admin()
    const listedTo = async (clientSoftwareName: string) =>
      valuesIn(await ask(node, 'ApiVersions', { clientSoftwareName }, 4), /^apiKey$/).filter(
        (key) => Number(key) > 1_000,
      )
    expect(await listedTo('highwater')).toEqual([...highwaterApis.keys()])
    expect(await listedTo('librdkafka')).toEqual([])
  })
})

test.each([...highwaterApis.values()])('$name needs its permission', ({ name, key }) => {
  const { request, needs, answers } = CASES[name as keyof typeof CASES]
  const world = new SecuredWorld()
  return world.run(async () => {
    await world.start(1)
    const send = async () =>
      answerTo(await world.user('alice'), key, request).catch(({ code }: RpcError) => code)
    expect(await send()).toEqual(answers[0])
    await ask(await world.admin(), 'CreateAcls', { creations: [grant('alice', needs)] })
    await world.sleep(1_000)
    expect(await send()).toEqual(answers[1])
  })
})

test('RestoreAppend counts against producer_byte_rate', () => {
  const world = new SecuredWorld()
  return world.run(async () => {
    await world.start(1)
    const entity = [{ entityType: 'user', entityName: 'alice' }]
    const ops = [{ key: 'producer_byte_rate', value: 1_000, remove: false }]
    await ask(await world.admin(), 'AlterClientQuotas', { entity, ops, validateOnly: false })
    await world.sleep(1_000)
    const step = { partitionIndex: 0, after: 0, ending: null, batches: Buffer.alloc(100_000) }
    const request = { timeoutMs: 0, topicId: ZERO_UUID, partitions: [step] }
    const send = async () => {
      const alice = await world.user('alice')
      return (await alice.send(RestoreAppendRequest, RestoreAppendResponse, request)).throttleTimeMs
    }
    const firstMs = await send()
    expect(firstMs).toBeGreaterThan(0)
    expect(await send()).toBeGreaterThan(firstMs)
  })
})
