/**
 * The log and `/api/events` name who has changed what, and the topics that cannot be created.
 *
 * @module-tag ci
 */
import { describe, expect, test } from 'vitest'
import { present, ZERO_UUID } from '#foundation/base'
import type { NodeEvent } from '#kafka/http-reports'
import * as m from '#kafka/protocol'
import type { NodeConnection } from '#kafka/rpc'
import { ask, errorsIn } from '../harness/permissions/requests.ts'
import { SecuredWorld } from '../harness/permissions/secured-world.ts'
import { logIn } from '../harness/permissions/users.ts'
import { CLUSTER_ID, sourceOf, TestWorld } from '../harness/test-world.ts'
import type { Settings } from '../harness/test-world.ts'

const HTTP = { 'http.listener': '127.0.0.1:9644' }
const [TOPIC, BROKER, GROUP] = [2, 4, 32]

const create = (to: NodeConnection, names: string[], validateOnly = false) =>
  to.send(m.CreateTopicsRequest, m.CreateTopicsResponse, {
    topics: names.map((name) => ({
      name,
      numPartitions: 1,
      replicationFactor: 1,
      assignments: [],
      configs: [],
    })),
    timeoutMs: 5_000,
    validateOnly,
  })

const remove = (to: NodeConnection, name: string) =>
  to.send(m.DeleteTopicsRequest, m.DeleteTopicsResponse, {
    topics: [{ name, topicId: ZERO_UUID }],
    timeoutMs: 5_000,
  })

const use = (to: NodeConnection, name: string) =>
  to.send(m.MetadataRequest, m.MetadataResponse, {
    topics: [{ name }],
    allowAutoTopicCreation: true,
  })

const set = (
  to: NodeConnection,
  resourceType: number,
  resourceName: string,
  values: Settings,
  validateOnly = false,
) =>
  to.send(m.IncrementalAlterConfigsRequest, m.IncrementalAlterConfigsResponse, {
    resources: [
      {
        resourceType,
        resourceName,
        configs: Object.entries(values).map(([name, value]) => ({
          name,
          value,
          configOperation: 0,
        })),
      },
    ],
    validateOnly,
  })

/** The messages of a kind of event, of all nodes. */
function told({ log }: TestWorld, event = 'change.'): string[] {
  return log
    .filter((line) => line.split(' ')[1]?.startsWith(event))
    .map((it) => it.replace(/^.*?: /, '').replace(/ at [\d.]+\)/, ')'))
}

async function eventsOf(world: TestWorld, id: number): Promise<NodeEvent[]> {
  const response = await world.node(id).get('/api/events')
  return ((await present(response, 'The port is open').json()) as { events: NodeEvent[] }).events
}

/** Node 1 is only a controller, and node 2 only a broker. */
async function startApart(settings: Settings = {}): Promise<TestWorld> {
  const world = new TestWorld()
  const start = (id: number, role: string, listeners: string) =>
    world.node(id).launch({
      ...sourceOf({
        'node.id': `${id}`,
        'process.roles': role,
        listeners,
        'controller.listener.names': 'CONTROLLER',
        'controller.quorum.voters': '1@m1:9093',
        'log.flush.journal.bytes': '0',
        'log.dir.reserve.bytes': '0',
        'offsets.topic.num.partitions': '1',
        ...HTTP,
        ...settings,
      }),
      clusterId: CLUSTER_ID,
    })
  await world.run(() =>
    Promise.all([
      start(1, 'controller', 'CONTROLLER://m1:9093'),
      start(2, 'broker', 'PLAINTEXT://m2:9092'),
    ]),
  )
  return world
}

describe('who changed what', () => {
  test.for([1, 2])(
    'each kind of change through broker %i gets one line, without secrets',
    async (id) => {
      const world = new SecuredWorld()
      const admin = { 'super.users': 'User:ANONYMOUS;User:alice' }
      await world.run(async () => {
        await world.start(1, admin)
        await world.start(2, admin)
        const alice = await world.user('alice', id)
        const acl = {
          resourceType: 2,
          resourceName: 'a',
          principal: 'User:bob',
          host: '*',
          operation: 3,
          permissionType: 3,
        }
        const secret = Buffer.alloc(32, 's3cret')
        const [created] = (await create(alice, ['a', 'bad name'])).topics
        const topics = [{ name: 'a', count: 2, assignments: null }]
        const answers = [
          await ask(alice, 'CreatePartitions', { topics, validateOnly: false }),
          await ask(alice, 'AlterPartitionReassignments', {
            topics: [{ name: 'a', partitions: [{ partitionIndex: 0, replicas: [2] }] }],
          }),
          await set(alice, TOPIC, 'a', { 'retention.ms': '5' }),
          await set(alice, GROUP, 'g\n1', { 'share.auto.offset.reset': 'earliest' }),
          await set(alice, BROKER, '', { 'my.token': 's3cret', 'log.retention.ms': '7' }),
          await set(alice, BROKER, `${id}`, { 'listener.name.other.ssl.key.password': 's3cret' }),
          await ask(alice, 'AlterConfigs', {
            resources: [{ resourceType: TOPIC, resourceName: 'a', configs: [] }],
            validateOnly: false,
          }),
          await ask(alice, 'CreateAcls', { creations: [{ ...acl, resourcePatternType: 3 }] }),
          await alice.send(m.DeleteAclsRequest, m.DeleteAclsResponse, {
            filters: [
              {
                resourceTypeFilter: 1,
                resourceNameFilter: null,
                patternTypeFilter: 1,
                principalFilter: null,
                hostFilter: null,
                operation: 1,
                permissionType: 1,
              },
            ],
          }),
          await ask(alice, 'AlterUserScramCredentials', {
            deletions: [],
            upsertions: [
              { name: 'eve', mechanism: 1, iterations: 4096, salt: secret, saltedPassword: secret },
            ],
          }),
          await ask(alice, 'AlterUserScramCredentials', {
            deletions: [{ name: 'eve', mechanism: 1 }],
            upsertions: [],
          }),
          await ask(alice, 'AlterClientQuotas', {
            entries: [
              {
                entity: [{ entityType: 'user', entityName: null }],
                ops: [{ key: 'producer_byte_rate', value: 9, remove: false }],
              },
            ],
            validateOnly: false,
          }),
          await ask(alice, 'DeleteTopics', {
            topics: [{ name: null, topicId: created?.topicId }],
            topicNames: [],
          }),
          await use(alice, 'a'),
        ]
        expect(errorsIn(answers)).toEqual([])
      })
      expect(told(world)).toEqual(
        [
          'created topic "a" with 1 partition(s) and 1 replica(s)',
          'grew topic "a" to 2 partitions',
          'reassigned partition "a-0" to broker(s) 2',
          'changed the settings of topic "a": retention.ms=5',
          'changed the settings of group "g\\n1": share.auto.offset.reset=earliest',
          'changed the settings of all brokers: my.token=[hidden], log.retention.ms=7',
          `changed the settings of broker "${id}": listener.name.other.ssl.key.password=[hidden]`,
          'replaced the settings of topic "a": none is left. That dropped retention.ms=5',
          'created the ACL ALLOW User:bob from * to READ TOPIC a (LITERAL)',
          'deleted the ACL ALLOW User:bob from * to READ TOPIC a (LITERAL)',
          'set the SCRAM-SHA-256 password of user "eve"',
          'deleted the SCRAM-SHA-256 password of user "eve"',
          'changed the quotas of the default user: producer_byte_rate=9',
          'deleted topic "a"',
          'created topic "a" with 1 partition(s) and 2 replica(s). That was automatic: the client needed the topic',
        ].map((text) => `"User:alice" (client "test") ${text}`),
      )
      expect(JSON.stringify([world.log, world.node(id).lines])).not.toContain('s3cret')
    },
  )

  test('a request that only validates, fails or is denied gets no line', async () => {
    const world = new SecuredWorld()
    await world.run(async () => {
      await world.start(1)
      const [admin, bob] = [await world.admin(), await world.user('bob')]
      await create(admin, ['a'])
      await create(admin, ['b'], true)
      await create(admin, ['a'])
      await set(admin, TOPIC, 'a', { 'retention.ms': '5' }, true)
      await set(admin, TOPIC, 'a', { 'retention.ms': 'soon' })
      await remove(admin, 'none')
      await remove(bob, 'a')
      await use(bob, 'c')
      await use(admin, 'a')
    })
    expect(told(world)).toEqual([expect.stringContaining('created topic "a"')])
  })

  test('with a separate controller, the node that the client asks has the line and the event', async () => {
    const world = await startApart({ 'offsets.topic.replication.factor': '1' })
    await world.run(async () => {
      const forgotten = await world.connectTo(2, { clientId: 'forgotten' })
      await use(forgotten, 'orders')
      await remove(await world.connectTo(1, { port: 9093, clientId: 'direct' }), 'orders')
      await ask(forgotten, 'FindCoordinator', { keyType: 0, coordinatorKeys: ['g'] })
    })
    const changesOf = async (id: number) =>
      (await eventsOf(world, id))
        .filter(({ event }) => event === 'change.topic')
        .map(({ fields }) => fields)
    const by = { resourceType: 'topic', principal: 'User:ANONYMOUS', host: expect.any(String) }
    const automatic = { ...by, action: 'create', clientId: 'forgotten', automatic: true }
    expect(await changesOf(2)).toEqual([
      { ...automatic, resource: 'orders' },
      { ...automatic, resource: '__consumer_offsets' },
    ])
    expect(await changesOf(1)).toEqual([
      { ...by, action: 'delete', resource: 'orders', clientId: 'direct' },
    ])
  })

  test("a controller logs what Apache Kafka's broker forwards, and a client that poses as a node", async () => {
    const world = new SecuredWorld()
    await world.run(async () => {
      await world.start(1)
      await create(await world.admin(), ['a', 'b'])
      const body = { topics: [{ name: 'a', topicId: ZERO_UUID }], timeoutMs: 5_000 }
      const frame = m.encodeRequest(
        m.DeleteTopicsRequest,
        6,
        { correlationId: 1, clientId: 'app' },
        body,
      )
      const apache = await world.connectTo(1, { port: 9093, clientId: '7' })
      await apache.send(m.EnvelopeRequest, m.EnvelopeResponse, {
        requestData: Buffer.concat(frame).subarray(4),
        requestPrincipal: m.encodePrincipal('User:ANONYMOUS'),
        clientHostAddress: Buffer.from([10, 1, 2, 3]),
      })
      const creations = [
        {
          resourceType: 2,
          resourceName: 'b',
          resourcePatternType: 3,
          principal: 'User:bob',
          host: '*',
          operation: 6,
          permissionType: 3,
        },
      ]
      await ask(await world.admin(), 'CreateAcls', { creations })
      await remove(
        await logIn(await world.connectTo(1, { port: 9095, clientId: 'broker-2' }), 'bob'),
        'b',
      )
    })
    expect(told(world).filter((line) => line.includes('deleted'))).toEqual([
      '"User:ANONYMOUS" (client "app") deleted topic "a"',
      '"User:bob" (client "broker-2") deleted topic "b"',
    ])
  })

  test('a change that no controller has confirmed is logged as possible', async () => {
    const world = await startApart()
    world.node(1).kill()
    await world.run(async () => remove(await world.connectTo(2), 'a'))
    expect(told(world)).toEqual([
      '"User:ANONYMOUS" (client "test") may have deleted topic "a". No controller answered in time',
    ])
  })

  test('a flood is summarized, and hides no other client, no other kind of change and no election', async () => {
    const world = await startApart()
    await world.run(async () => {
      const flooder = await world.connectTo(2, { clientId: 'x'.repeat(30_000) })
      await create(flooder, ['a'])
      for (let i = 0; i < 1_200; i++) await set(flooder, TOPIC, 'a', { 'retention.ms': `${i}` })
      await set(await world.connectTo(2, { clientId: 'other' }), TOPIC, 'a', {
        'retention.ms': '1',
      })
      await remove(flooder, 'a')
      await world.sleep(11_000)
    })
    const events = await eventsOf(world, 2)
    const changes = events.filter(({ event }) => event === 'change.config')
    expect(changes.reduce((sum, { fields }) => sum + Number(fields['suppressed'] ?? 1), 0)).toBe(
      1_201,
    )
    expect(changes.at(-1)?.message).toMatch(
      /retention.ms=1199. This line stands for \d+ such changes$/,
    )
    expect(changes.filter(({ fields }) => fields['clientId'] === 'other')).toHaveLength(1)
    expect(events.filter(({ event }) => event === 'change.topic')).toHaveLength(2)
    expect(told(world).length + told(world, 'controller.wrote').length).toBeLessThan(500)
    expect(Math.max(...changes.map((it) => JSON.stringify(it).length))).toBeLessThan(1_000)
  })
})

describe('a topic that cannot be created', () => {
  test.for([
    [0, 'g', '__consumer_offsets', 'offsets.topic.replication.factor'],
    [1, 't', '__transaction_state', 'transaction.state.log.replication.factor'],
    [
      2,
      `g:${CLUSTER_ID}:0`,
      '__share_group_state',
      'share.coordinator.state.topic.replication.factor',
    ],
  ] as const)(
    'for key type %i is logged once a minute, with its setting',
    async ([keyType, key, topic, setting]) => {
      const world = await startApart({ [setting]: '3' })
      await world.run(async () => {
        const client = await world.connectTo(2)
        for (let i = 0; i < 20; i++) {
          const answer = await ask(client, 'FindCoordinator', { keyType, coordinatorKeys: [key] })
          expect(JSON.stringify(answer)).toContain(setting)
        }
      })
      expect(told(world, 'topic.not_created')).toEqual([
        expect.stringMatching(`"${topic}".*lower ${setting}=3$`),
      ])
    },
  )

  test.for([
    ['default.replication.factor', '2'],
    ['max.cluster.partitions', '1'],
  ] as const)(
    'for a client that uses it names %s, and a bad name is not logged',
    async ([key, value]) => {
      const world = await startApart({ [key]: value, 'num.partitions': '2' })
      await world.run(async () => {
        for (const name of ['a/b', 'orders']) await use(await world.connectTo(2), name)
      })
      expect(told(world, 'topic.not_created')).toEqual([expect.stringMatching(`"orders".*${key}`)])
    },
  )
})
