/** The console's views and actions on a real node, which refuses some groups and topics. */
import { afterAll, expect, test, vi } from 'vitest'
import { nodeFetchJson, nodeIo } from '#foundation/io'
import { OffsetCommitRequest, OffsetCommitResponse } from '#kafka/protocol'
import { ClusterClient } from '#client'
import {
  alterConfigs,
  askCoordinator,
  committedOffsets,
  createTopic,
  describeConfigs,
  setGroupOffsets,
} from '#client/admin'
import { gatherTopics } from '#operations/doctor'
import { AllTopics } from '../../src/operations/console/core/all-topics.ts'
import { Cluster } from '../../src/operations/console/core/cluster.ts'
import { bind } from '../../src/operations/console/core/endpoint.ts'
import { changes, questions, views } from '../../src/operations/console/worker/routes.ts'
import { startInProcess } from '../harness/in-process-node.ts'
import { once } from '../harness/once.ts'
import { ask, errorsIn, grant } from '../harness/permissions/requests.ts'
import { freePorts } from '../harness/processes.ts'
import { WAIT_MS } from '../harness/test-cluster.ts'

const [httpPort = 0] = await freePorts(1)
const node = await startInProcess({
  listeners: 'PLAINTEXT://127.0.0.1:0',
  'http.listener': `127.0.0.1:${httpPort}`,
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'allow.everyone.if.no.acl.found': 'true',
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
})
const io = { ...nodeIo(), fetchJson: nodeFetchJson }
const kafka = [{ host: '127.0.0.1', port: node.port('PLAINTEXT') }]
const client = new ClusterClient(io, kafka, WAIT_MS, 'test')
const cluster = new Cluster(io, {
  session: { nodeId: 1, noChanges: null, noMessages: null, hasRegistry: false, startAgain: null },
  kafka,
  http: { host: '127.0.0.1', port: httpPort },
  registryUrl: null,
  user: null,
})
afterAll(async () => {
  await Promise.all([client.close(), cluster.close()])
  await node.stop()
})

const context = { cluster, client, signal: new AbortController().signal }
const call = (table: Parameters<typeof bind>[0], name: string, query: object) =>
  bind(table, name, { search: '', limit: 50, ...query })(context)
const view = (name: string, query = {}) => call(views, name, query)
const change = (name: string, query: object) => call(changes, name, query)
const soon = (check: () => Promise<unknown>) => vi.waitFor(check, WAIT_MS)
const plan = (group: string, kind: string) =>
  call(questions, 'planOffsets', { group, topic: '', to: { kind } })

/** From now on, the console's user has only this right on the resource. */
async function allowOnly(permission: string, resourceName: string): Promise<void> {
  const creations = [{ ...grant('ANONYMOUS', permission), resourceName }]
  expect(errorsIn(await ask(await client.any(), 'CreateAcls', { creations }))).toEqual([])
}

/** Commits offset 0 of partition 0, with the metadata `note`. */
async function commit(groupId: string, ...names: string[]): Promise<void> {
  const partitions = [{ partitionIndex: 0, committedOffset: 0, committedMetadata: 'note' }]
  const request = { groupId, memberId: '', topics: names.map((name) => ({ name, partitions })) }
  await soon(() =>
    askCoordinator(client, groupId, async (coordinator) => {
      const options = { versionMax: 9 }
      const answer = coordinator.send(OffsetCommitRequest, OffsetCommitResponse, request, options)
      expect(errorsIn(await answer)).toEqual([])
    }),
  )
}

async function offsetsOf(group: string): Promise<string[]> {
  const found = await committedOffsets(client, group, null)
  return found.map((it) => `${it.topic}-${it.partition} ${it.offset} ${it.metadata ?? ''}`.trim())
}

const RECORD = { acks: 'all', key: null, value: '', headers: [] }

const createOrders = once(async () => {
  await change('createTopic', { topic: 'orders', partitions: 3 })
  for (const partition of [0, 1, 1])
    await soon(() => change('produce', { ...RECORD, topic: 'orders', partition }))
})

/** Puts the group `ours` at these offsets of the partitions of `orders`. */
async function placeOurs(...offsets: number[]): Promise<void> {
  await createOrders()
  const places = offsets.map((offset, partition) => ({ topic: 'orders', partition, offset }))
  await setGroupOffsets(client, { group: 'ours', kind: 'classic' }, places)
}

/** Adds a topic and a group of another team. Our group reads that topic too, and has read nothing. */
const addTheirs = once(async () => {
  await placeOurs(0, 0, 0)
  await change('createTopic', { topic: 'theirs', partitions: 1 })
  await soon(() => change('produce', { ...RECORD, topic: 'theirs', partition: 0 }))
  await commit('ours', 'theirs')
  await commit('theirs', 'theirs')
})

const lockTheirs = once(async () => {
  await addTheirs()
  await allowOnly('DESCRIBE TOPIC', 'theirs')
  const settings = () => describeConfigs(client, { kind: 'topic', name: 'theirs' })
  await soon(() => expect(settings()).rejects.toThrow(/AUTHORIZATION/))
})

const createAlikeTopics = once(async () => {
  for (const name of ['same-a', 'same-b', 'same-c', 'unread', 'unseen'])
    await createTopic(client, { name, partitions: 21 })
})

test('looking at what does not exist creates nothing', async () => {
  await allowOnly('CREATE TOPIC', '__consumer_offsets')
  await soon(() => expect(client.topic('__consumer_offsets')).rejects.toThrow(/AUTHORIZATION/))
  const query = { topic: 'none', partition: 0, node: null, segment: null, group: 'none' }
  for (const name of ['group', 'replicas', 'ends', 'segments', 'settings'])
    await expect(view(name, query)).rejects.toThrow(/Cannot/)
  await expect(plan('none', 'end')).rejects.toThrow(/Cannot/)
  await view('walk')
  await view('groups', { sort: 'lag' })
  await call(questions, 'doctor', {})
  await allowOnly('DESCRIBE TOPIC', '__consumer_offsets')
  await soon(() => expect(client.topic('__consumer_offsets')).rejects.toThrow(/UNKNOWN_TOPIC/))
  expect((await client.metadata(null)).topics).toEqual([])
})

test('a partition without a commit is not counted as 0, and is moved too', async () => {
  await createOrders()
  await commit('ours', 'orders')
  expect(await view('group', { group: 'ours' })).toMatchObject({ lag: 1, uncounted: 1 })
  expect(await view('groups', { sort: 'lag' })).toMatchObject({ rows: [{ lag: 1, uncounted: 1 }] })
  expect(await change('moveOffsets', { group: 'ours', moves: await plan('ours', 'end') })).toEqual({
    done: 'Moved the offsets of group "ours" in 3 partitions of orders',
  })
  expect(await offsetsOf('ours')).toEqual(['orders-0 1', 'orders-1 2', 'orders-2 0'])
})

test('an offset that stays where it is keeps its metadata', async () => {
  await placeOurs(1, 2, 0)
  await commit('ours', 'orders')
  const moves = await plan('ours', 'start')
  expect(await change('moveOffsets', { group: 'ours', moves })).toEqual({
    done: 'Moved the offsets of group "ours" in 1 partition of orders',
  })
  expect(await offsetsOf('ours')).toEqual(['orders-0 0 note', 'orders-1 0', 'orders-2 0'])
})

test("a group's page offers all its topics, also those beyond the rows shown", async () => {
  await addTheirs()
  expect(await view('group', { group: 'ours', limit: 1 })).toMatchObject({
    topics: ['orders', 'theirs'],
  })
})

test('a group of another team is marked, and hides no other', async () => {
  await addTheirs()
  await allowOnly('DESCRIBE_CONFIGS GROUP', 'theirs')
  await soon(async () =>
    expect(await view('groups', { sort: 'name' })).toMatchObject({
      rows: [
        { group: 'ours', lag: 4, problem: null },
        { group: 'theirs', lag: null, problem: expect.stringContaining('AUTHORIZATION') },
      ],
    }),
  )
})

test('settings that the user may not read are unknown, and not absent', async () => {
  await lockTheirs()
  await soon(async () => {
    cluster.topics.forget()
    expect(await view('topics', { search: 'theirs' })).toMatchObject({
      rows: [{ overrides: null }],
    })
    expect(JSON.stringify(await view('findings'))).toContain('whose settings you may not read')
  })
})

test('a change that is refused in part says what was done', async () => {
  await lockTheirs()
  const moves = await plan('ours', 'end')
  await expect(change('moveOffsets', { group: 'ours', moves })).rejects.toThrow(
    /theirs-0.*AUTHORIZATION.*Moved the offsets of group "ours" in 2 partitions of orders/,
  )
  const query = { topics: ['theirs', 'orders'], key: 'flush.ms', value: '5' }
  await expect(change('configure', query)).rejects.toThrow(/theirs.*Set flush.ms=5 on orders/)
})

test('a setting for all brokers names those that keep their own', async () => {
  const own = { kind: 'broker', name: '1' } as const
  await alterConfigs(client, own, [{ name: 'log.retention.ms', value: '90000000' }], false)
  await soon(async () =>
    expect(await describeConfigs(client, own)).toContainEqual(
      expect.objectContaining({ name: 'log.retention.ms', source: 'broker' }),
    ),
  )
  const query = { topics: [], key: 'log.retention.ms', value: '80000s' }
  expect(await change('configure', query)).toEqual({
    done: 'Set log.retention.ms on all brokers. Node 1 keeps the value that is set for it alone',
  })
})

test("a key without effect is marked, and Highwater's own keys can be changed", async () => {
  await createOrders()
  expect(await change('configure', { topics: [], key: 'num.io.threads', value: '9' })).toEqual({
    done: expect.stringMatching(/^Set num.io.threads on all brokers. Without effect.*event loop/),
  })
  const has = (row: object) => ({ rows: expect.arrayContaining([expect.objectContaining(row)]) })
  expect(await view('settings', { topic: '' })).toMatchObject(
    has({ key: 'num.io.threads', withoutEffect: expect.stringContaining('event loop') }),
  )
  expect(await view('settings', { topic: 'orders' })).toMatchObject(
    has({ key: 'flush.before.ack', isReadOnly: false, withoutEffect: null }),
  )
})

test('a record sent with acks=0 is not called produced', async () => {
  await createOrders()
  expect(
    await change('produce', { ...RECORD, acks: '0', topic: 'orders', partition: 2 }),
  ).toMatchObject({ done: 'Sent a record to orders-2. With acks=0, no broker confirms it' })
})

const askOwnNode = (path: string) => cluster.askNode(cluster.setup.http, path)
const overKafka = () => gatherTopics(client, null, { skipsDenied: true })

test("the node's own list of topics shows what Kafka's requests show this user", async () => {
  await createAlikeTopics()
  await client.transactionCoordinator('creates its topic')
  await change('configure', { topics: ['same-c'], key: 'flush.before.ack', value: 'true' })
  await allowOnly('DESCRIBE TOPIC', 'unread')
  await allowOnly('CREATE TOPIC', 'unseen')
  await soon(async () => expect(JSON.stringify(await overKafka())).not.toContain('unseen'))
  const wanted = await overKafka()
  const describesPartitions = vi.spyOn(client, 'send')
  expect(await new AllTopics(askOwnNode).read(client)).toEqual(wanted)
  expect(describesPartitions).not.toHaveBeenCalled()
  describesPartitions.mockRestore()
  expect(await new AllTopics(() => Promise.reject(new Error('not ready'))).read(client)).toEqual(
    wanted,
  )
})

test('a setting that changes during the read is not shown for other topics', async () => {
  await createAlikeTopics()
  const askAndChange = async (path: string) => {
    const answer = await askOwnNode(path)
    if (!Array.isArray(answer)) return answer
    const name = answer.find(({ topic }) => topic === 'same-a').settingsOf
    await alterConfigs(client, { kind: 'topic', name }, [{ name: 'flush.ms', value: '777' }], false)
    await soon(async () => expect(JSON.stringify(await overKafka())).toContain('"777"'))
    return answer
  }
  const topics = await new AllTopics(askAndChange).read(client)
  expect(topics.filter(({ flushMs }) => flushMs.value === '777')).toHaveLength(1)
})

test('pages share one search for stalled groups', async () => {
  const [one, other] = await Promise.all([view('stalledGroups'), view('stalledGroups')])
  expect(one).toBe(other)
})

test('a node that does not answer spoils no page, and no flush is claimed without one', async () => {
  const nodes = await cluster.nodes.get()
  const brokers = nodes.brokers.flatMap((it) => [it, { ...it, id: 9 }])
  const missing = new Map([[1, 'no answer']])
  vi.spyOn(cluster.nodes, 'get').mockResolvedValue({ ...nodes, brokers, found: new Map(), missing })
  expect(await view('settings', { topic: '' })).toMatchObject({
    owners: ['node 1'],
    unknown: [expect.stringContaining('Node 9 could not be asked')],
  })
  await expect(change('flush', { topic: null })).rejects.toThrow(/Cannot flush.*no answer/)
})
