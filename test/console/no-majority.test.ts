/** The console's endpoints while two of three controllers are down, on simulated nodes. */
import { expect, test } from 'vitest'
import { IncrementalAlterConfigsRequest } from '#kafka/protocol'
import { guardChanges } from '#client'
import { alterConfigs, createTopics, describeTopicConfigs } from '#client/admin'
import { Producer } from '#client/producer'
import type { Position } from '#operations/console/contract'
import { outageSentences, serviceText } from '../../console-ui/state/service.ts'
import { ask, grant } from '../harness/permissions/requests.ts'
import { securedSettings } from '../harness/permissions/users.ts'
import { QueueWorld } from '../queue/queue-world.fixture.ts'
import { backEndOf } from './back-end.fixture.ts'
import { commitAll } from './site.ts'

const IDS = [1, 2, 3]
const topic = 'orders'

function start(world: QueueWorld, id: number, http = ''): Promise<void> {
  const [PLAINTEXT, CONTROLLER, USERS] = [`m${id}:9092`, `m${id}:9093`, `m${id}:9094`]
  return world.start(id, {
    ...securedSettings({ PLAINTEXT, CONTROLLER, USERS }, ['alice']),
    'process.roles': 'broker,controller',
    'controller.quorum.voters': IDS.map((it) => `${it}@m${it}:9093`).join(),
    'offsets.topic.replication.factor': '3',
    'http.listener': http,
  })
}

/** Node 1 leads partitions 0 and 2 of `orders`, and node 2 partition 1. Each but the last gets 10 records, a second apart. */
function withCluster(body: (world: QueueWorld, startedMs: number) => Promise<void>) {
  return (): Promise<void> => {
    const world = new QueueWorld()
    return world.run(async () => {
      await Promise.all(IDS.map((id) => start(world, id)))
      // A voter's first start would bind a real port for HTTP.
      world.node(1).kill()
      await start(world, 1, '127.0.0.1:9644')
      await world.sleep(5_000)
      await createTopics(world.client(), [
        {
          name: topic,
          assignments: [IDS, [2, 3, 1], IDS],
          configs: [['flush.before.ack', 'true']],
        },
        { name: 'alone', assignments: [[1]], configs: [] },
      ])
      const options = {
        acks: -1,
        codec: 'gzip',
        compressionLevel: null,
        idempotence: 'off',
      } as const
      const producer = await Producer.open(world.client(), topic, options)
      const startedMs = world.io.clock.wallMs()
      for (let index = 0; index < 10; index++) {
        for (const partition of [0, 1])
          producer.add({ key: null, value: Buffer.from(`r${index}`), headers: [], partition })
        await producer.flush()
        await world.sleep(1_000)
      }
      await commitAll(world.client(), 'billing', topic, 0)
      await body(world, startedMs)
    })
  }
}

async function killTwo(world: QueueWorld, waitMs = 10_000): Promise<void> {
  for (const id of [2, 3]) world.node(id).kill()
  await world.sleep(waitMs)
}

async function retentionAfterReturn(world: QueueWorld): Promise<string | null | undefined> {
  await Promise.all([2, 3].map((id) => start(world, id)))
  await world.sleep(10_000)
  return (await describeTopicConfigs(world.client(), [topic], ['retention.ms'])).get(topic)?.[0]
    ?.value
}

const RETENTION = { topics: [topic], key: 'retention.ms', value: '1h' }

test(
  'Messages reads the partitions of the last node, and names those that it cannot read',
  withCluster(async (world, startedMs) => {
    await killTwo(world)
    const { read } = backEndOf(world, { topic, partition: null })
    const rangesFrom = (from: Position) => read('ranges', { from })
    const found = await rangesFrom({ kind: 'start' })
    expect(found).toMatchObject({
      ranges: [
        { partition: 0, from: 0, to: 10 },
        { partition: 2, from: 0, to: 0 },
      ],
      unreadable: [{ partition: 1, problem: expect.stringMatching(/^Node 2 is down/) }],
      unconfirmed: [0, 2],
    })
    for (const direction of ['forward', 'backward']) {
      const scan = await read('scan', { ranges: found.ranges, direction, search: '', limit: 50 })
      expect([scan.messages.length, scan.failures]).toEqual([10, []])
    }
    const late = await rangesFrom({ kind: 'time', timestampMs: Math.floor(startedMs) + 6_800 })
    expect(late.ranges[0]).toEqual({ partition: 0, from: 7, to: 10 })
  }),
)

test(
  'the lists tell who can read, and blame no advertised address for a node that is down',
  withCluster(async (world) => {
    await killTwo(world)
    const { view, ask: plan, change } = backEndOf(world, { search: '', limit: 50 })
    const texts = await Promise.all(
      [topic, 'alone'].map(async (it) => serviceText(await view('service', { topics: [it] }))),
    )
    expect(texts).toEqual([
      'no reads or writes in 1 of 3 partitions; read only, end unknown in 2 of 3 partitions',
      'in sync',
    ])
    expect(outageSentences(await view('outage')).join(' ')).toMatch(
      /No consumer group can start or commit\. Topics, settings and permissions cannot be changed/,
    )
    const record = { topic, acks: 'all', key: null, value: '', headers: [] }
    const answers = [
      view('groups', { sort: 'name' }),
      plan('planSetting', { topic, key: 'retention.ms', value: '1h' }),
      plan('planPurge', { topic, partition: null, before: { kind: 'end' } }),
      change('produce', { ...record, partition: 1 }),
    ]
    for (const answer of await Promise.allSettled(answers)) {
      const text =
        answer.status === 'fulfilled' ? JSON.stringify(answer.value) : String(answer.reason)
      expect(text).toContain('Node 2 is down')
      expect(text).not.toContain('advertised')
    }
  }),
)

test(
  'a change is not sent without a majority, and so has no effect when the nodes return',
  withCluster(async (world) => {
    await killTwo(world)
    const { change } = backEndOf(world, {})
    const changes = [
      change('configure', RETENTION),
      change('configure', { topics: [], key: 'log.retention.ms', value: '2h' }),
      change('addPartitions', { topic: 'alone', partitions: 2 }),
    ]
    for (const answer of await Promise.allSettled(changes))
      expect(String((answer as PromiseRejectedResult).reason)).toMatch(/not sent.*majority/)
    expect(await retentionAfterReturn(world)).toBe('604800000')
  }),
)

test.for([0, 700])('nor is a change sent %i ms after the loss of the majority', (waitMs) =>
  withCluster(async (world) => {
    await killTwo(world, waitMs)
    await expect(backEndOf(world, {}).change('configure', RETENTION)).rejects.toThrow('not sent')
    expect(await retentionAfterReturn(world)).toBe('604800000')
  })(),
)

test(
  'a user without permissions on the cluster is told the same',
  withCluster(async (world) => {
    const creations = [grant('alice', 'ALL TOPIC', { resourceName: topic })]
    await ask(await world.admin(), 'CreateAcls', { creations })
    await killTwo(world)
    const { view, change } = backEndOf(world, {}, 'alice')
    expect(await view('service', { topics: [topic] })).toMatchObject({ endUnknown: 2 })
    await expect(change('configure', RETENTION)).rejects.toThrow('not sent')
    expect(await retentionAfterReturn(world)).toBe('604800000')
  }),
)

test(
  'a record that the leader has appended without its followers may still be committed',
  withCluster(async (world) => {
    const { view, change } = backEndOf(world, { topic })
    await view('outage')
    await killTwo(world, 0)
    const record = { partition: 0, acks: 'all', key: null, value: '', headers: [] }
    await expect(change('produce', record)).rejects.toThrow('may still be committed')
  }),
)

test(
  'a change during which the majority is lost says that it may still be applied',
  withCluster(async (world) => {
    const client = world.client()
    client.interceptor = (node, key, draft, send) =>
      guardChanges(node, key, draft, (sent) => {
        if (key === IncrementalAlterConfigsRequest.key) void killTwo(world, 0)
        return send(sent)
      })
    const changes = [{ name: 'retention.ms', value: '3600000' }]
    await expect(
      alterConfigs(client, { kind: 'topic', name: topic }, changes, false),
    ).rejects.toThrow('may still be applied')
  }),
)

test(
  "a node's log level can be changed without a majority",
  withCluster(async (world) => {
    await killTwo(world)
    const client = Object.assign(world.client(), { interceptor: guardChanges })
    const changes = [{ name: 'root', value: 'DEBUG' }]
    expect(
      await alterConfigs(client, { kind: 'broker-logger', name: '1' }, changes, false),
    ).toBeNull()
  }),
)
