/**
 * The backup on whole simulated nodes.
 *
 * @module-tag ci
 */
import { expect, test } from 'vitest'
import type { ArchiverReport } from '#kafka/http-reports'
import * as api from '#kafka/protocol'
import { ClusterClient } from '#client'
import { alterConfigs, createTopic, deleteTopics, describeConfigs } from '#client/admin'
import { cluster, standalone } from '../../node/storage/nodes.fixture.ts'
import type { TestNode } from '../../node/storage/nodes.fixture.ts'
import { archivedEnd, BACKUP, BOTH, get, reportOf, settle, storeFor } from './service.fixture.ts'

async function single(settings = {}) {
  const node = standalone({ ...BACKUP, ...settings })
  const store = storeFor(node)
  await node.start()
  await node.create('t', [1])
  return { node, store }
}

function clientOf({ io }: TestNode, clientId = 'test'): ClusterClient {
  return new ClusterClient(io as never, [{ host: 'm1', port: 9092 }], 30_000, clientId)
}

const PROMPT_RETENTION = {
  'log.retention.check.interval.ms': '100',
  'log.initial.task.delay.ms': '0',
}

async function setRetention(node: TestNode, value: string): Promise<void> {
  const changes = [{ name: 'retention.ms', value }]
  await settle(node, alterConfigs(clientOf(node), { kind: 'topic', name: 't' }, changes, false))
}

/** Has retention delete all records of `t`, which then gets the retention `kept`. */
async function expireAll(node: TestNode, kept = '3600000'): Promise<void> {
  await setRetention(node, '0')
  await node.pass(1_000)
  await setRetention(node, kept)
}

async function deleteBefore(node: TestNode, offset: number): Promise<void> {
  const topics = [{ name: 't', partitions: [{ partitionIndex: 0, offset }] }]
  await node.ask((to) =>
    to.send(api.DeleteRecordsRequest, api.DeleteRecordsResponse, { topics, timeoutMs: 1000 }),
  )
}

const eventsOf = ({ log }: TestNode) =>
  log.flatMap((line) => / backup\.(\w+)/.exec(line)?.[1] ?? [])

test('archiving goes on after the archiver dies, and an idle cluster writes nothing', async () => {
  const nodes = await cluster([BOTH, BOTH, BOTH], BACKUP)
  const store = storeFor(...nodes)
  await nodes[0].start({}, nodes.slice(1))
  const reports = await Promise.all(nodes.map(reportOf))
  const { archiverId } = reports[0] as ArchiverReport
  const nodeAt = (index: number) => nodes[index % 3] as TestNode
  const [archiver, next, third] = [
    nodeAt(archiverId - 1),
    nodeAt(archiverId),
    nodeAt(archiverId + 1),
  ]
  expect(await reportOf(archiver)).toMatchObject({ role: 'archiver', candidateIds: [1, 2, 3] })
  expect(await reportOf(next)).toEqual({ role: 'standby', archiverId })
  await next.create('t', [next.id, third.id, archiver.id])
  await next.produce('t')
  await next.pass(1_500)
  expect(await archivedEnd(next, store)).toBe(1)

  const { put } = store.counts
  await next.pass(5_500)
  expect(store.counts.put).toBe(put)
  expect((await reportOf(archiver)).ageMs).toBeLessThan(1_500)

  archiver.kill()
  await next.pass(3_000)
  expect(await next.produce('t')).toBe(1)
  await next.pass(1_500)
  expect(await archivedEnd(next, store)).toBe(2)
  const roles = [await reportOf(next), await reportOf(third)].map(({ role }) => role)
  expect(roles.sort()).toEqual(['archiver', 'standby'])
})

test('a dead store holds up no producer and no stop, and its failure and a gap are told once', async () => {
  const { node, store } = await single(PROMPT_RETENTION)
  await node.pass(1_500)
  store.condition = 'denied'
  for (const offset of [0, 1]) expect(await node.produce('t')).toBe(offset)
  await expireAll(node)
  expect(await node.produce('t')).toBe(2)
  await node.pass(7_000)
  const failing = await reportOf(node)
  expect(failing.ageMs).toBeGreaterThan(8_000)
  expect(failing.troubles.join()).toContain('access is denied')

  store.condition = 'up'
  await node.pass(3_000)
  expect(await reportOf(node)).toMatchObject({
    troubles: [],
    gaps: [{ topic: 't', partition: 0, offset: 0, offsetEnd: 2 }],
    point: { topics: [{ topic: 't', ends: [3] }] },
  })
  expect(eventsOf(node).sort()).toEqual(['elected', 'failing', 'gap', 'recovered', 'working'])
  expect(await settle(node, get(node, '/metrics'))).toMatch(/^highwater_backup_gaps 1$/m)

  store.intercept = () => new Promise(() => {})
  expect(await node.produce('t')).toBe(3)
  const beforeMs = node.io.clock.monotonicMs()
  await node.stop()
  expect(node.io.clock.monotonicMs() - beforeMs).toBeLessThan(4_000)
})

test.each([
  ['has retention', '3600000'],
  ['has none', '-1'],
])('what a client deletes from a topic that %s is no gap, unlike what expires', async (_, kept) => {
  const { node, store } = await single(PROMPT_RETENTION)
  await setRetention(node, kept)
  const produceAndDelete = async (): Promise<void> => {
    await deleteBefore(node, Number(await node.produce('t')) + 1)
  }
  await node.pass(1_500)
  for (let count = 0; count < 3; count++) await produceAndDelete()
  await node.pass(3_000)
  expect(await reportOf(node)).toMatchObject({ gaps: [], point: { topics: [{ ends: [3] }] } })
  expect(eventsOf(node)).not.toContain('gap')

  store.condition = 'denied'
  expect(await node.produce('t')).toBe(3)
  await expireAll(node, kept)
  await produceAndDelete()
  store.condition = 'up'
  await node.pass(10_000)
  expect((await reportOf(node)).gaps).toMatchObject([{ offset: 3, offsetEnd: 4 }])
})

test('what a client deletes from a topic without retention is no gap after a restart either', async () => {
  const { node, store } = await single()
  await setRetention(node, '-1')
  await node.pass(1_500)
  store.condition = 'denied'
  await deleteBefore(node, Number(await node.produce('t')) + 1)
  node.kill()
  store.condition = 'up'
  await node.start()
  await node.pass(5_000)
  expect(await archivedEnd(node, store)).toBe(1)
  expect((await reportOf(node)).gaps).toEqual([])
})

test.each(['topic', 'node'])(
  'expired records are a gap although the %s then loses its retention, and the leader restarts',
  async (where) => {
    const { node, store } = await single({ ...PROMPT_RETENTION, 'log.retention.ms': '1000' })
    await node.pass(1_500)
    store.condition = 'denied'
    expect(await node.produce('t')).toBe(0)
    await node.pass(3_000)
    if (where === 'topic') await setRetention(node, '-1')
    await node.stop()
    store.condition = 'up'
    await node.start(where === 'node' ? { 'log.retention.ms': '-1' } : {})
    await node.pass(5_000)
    expect((await reportOf(node)).gaps).toMatchObject([{ offset: 0, offsetEnd: 1 }])
  },
)

test('topics that come and go raise no alarm, but a partition that stays offline does', async () => {
  const nodes = await cluster([BOTH, 'broker'], { ...BACKUP, 'backup.interval.ms': '100' })
  const [node, other] = nodes as [TestNode, TestNode]
  storeFor(...nodes)
  await node.start()
  await other.start()
  // The leader of a new topic hears of it later than the archiver does.
  for (let count = 0; count < 3; count++) {
    const name = `t${count}`
    other.process.freeze()
    await settle(node, createTopic(clientOf(node), { name, assignments: [[2]] }))
    await node.pass(1_500)
    other.process.thaw()
    await node.pass(500)
    await settle(node, deleteTopics(clientOf(node), [{ name }]))
  }
  await settle(node, createTopic(clientOf(node), { name: 't', assignments: [[2]] }))
  other.kill()
  await node.pass(5_000)
  expect((await reportOf(node)).troubles.join()).toContain('Cannot read partition t-0')
  expect(eventsOf(node)).toEqual(['elected', 'working'])

  await node.pass(30_000)
  await other.start()
  await node.pass(3_000)
  expect(eventsOf(node)).toEqual(['elected', 'working', 'failing', 'recovered'])
})

test('a clean stop archives the last records', async () => {
  const { node, store } = await single({ 'backup.interval.ms': '60000' })
  await node.produce('t')
  await node.stop()
  expect(await archivedEnd(node, store)).toBe(1)
})

test('an unmounted folder begins no new archive, also after a restart', async () => {
  const { node, store } = await single()
  await node.stop()
  const empty = storeFor(node)
  await node.start()
  await node.produce('t')
  await node.pass(3_000)
  expect(empty.keys()).toEqual([])
  expect((await reportOf(node)).troubles.join()).toContain('backup.archive.begun')
  expect(store.keys('archive.json')).toHaveLength(1)

  const change = { name: 'backup.archive.begun', value: null }
  await settle(node, alterConfigs(clientOf(node), { kind: 'broker', name: '' }, [change], false))
  await node.pass(3_000)
  expect(await archivedEnd(node, empty)).toBe(1)
})

test("the store's key is in no output", async () => {
  const key = Buffer.from('canary'.repeat(6).slice(0, 32)).toString('base64')
  const { node, store } = await single({
    'backup.s3.access.key.id': 'canary-id',
    'backup.s3.secret.access.key': 'canary-secret',
    'backup.s3.session.token': 'canary-token',
    'backup.encryption.key': key,
  })
  store.condition = 'denied'
  await node.produce('t')
  await node.pass(3_000)
  const configs = await settle(node, describeConfigs(clientOf(node), { kind: 'broker', name: '1' }))
  const outputs = [JSON.stringify(configs), JSON.stringify(node.lines)]
  for (const path of ['/api/backup', '/api/node', '/api/events', '/metrics']) {
    outputs.push(await settle(node, get(node, path)))
  }
  const all = outputs.join()
  expect(all).toContain('backup.s3.secret.access.key')
  expect(all).toContain('"isEncrypted":true')
  for (const secret of ['canary', key]) expect(all).not.toContain(secret)
})

test('a folder in the log directory refuses the start', async () => {
  const node = standalone({ 'backup.url': 'file:///a/backup' })
  storeFor(node)
  await expect(node.start()).rejects.toThrow('lies in the log directory')
})

test('the archiver needs CLUSTER_ACTION and no ACL of a topic, and its name alone gives no permission', async () => {
  const node = standalone({
    ...BACKUP,
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS',
  })
  const store = storeFor(node)
  await node.start()
  await node.create('t', [1])
  await node.produce('t')
  const acl = { resourceType: 4, resourceName: 'kafka-cluster', resourcePatternType: 3 }
  const allow = { ...acl, principal: 'User:ANONYMOUS', host: '*', permissionType: 3 }
  const [ALTER, CLUSTER_ACTION] = [7, 9]
  const grant = (operation: number) => {
    const creations = [{ ...allow, operation }]
    return node.ask((to) => to.send(api.CreateAclsRequest, api.CreateAclsResponse, { creations }))
  }
  await grant(ALTER)
  await node.stop()
  await node.start({ 'super.users': 'User:nobody' })
  const errorsAs = async (clientId: string) => {
    const client = clientOf(node, clientId)
    const offsets = client.send(api.ListOffsetsRequest, api.ListOffsetsResponse, {
      replicaId: -1,
      topics: [{ name: 't', partitions: [{ partitionIndex: 0, timestamp: -1 }] }],
    })
    const { topics: listed } = await settle(node, offsets)
    const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1000 }]
    const request = { maxWaitMs: 0, minBytes: 0, topics: [{ topic: 't', partitions }] }
    const fetch = client.send(api.FetchRequest, api.FetchResponse, request, { version: 12 })
    const { responses } = await settle(node, fetch)
    return [listed, responses].map((topics) => topics[0]?.partitions[0]?.errorCode)
  }
  const denied = [
    api.errorCodes.TOPIC_AUTHORIZATION_FAILED,
    api.errorCodes.TOPIC_AUTHORIZATION_FAILED,
  ]
  expect(await errorsAs('broker-2-backup')).toEqual(denied)
  // The node's own archiver needs no permission at all.
  await node.pass(1_000)
  expect(eventsOf(node)).toEqual(['elected', 'working'])
  expect(await archivedEnd(node, store)).toBe(1)

  await grant(CLUSTER_ACTION)
  expect(await errorsAs('broker-2-backup')).toEqual([0, 0])
  expect(await errorsAs('broker-2')).toEqual(denied)
})
