/** Authorization as clients see it, on whole nodes in the simulator. */
import { beforeAll, describe, expect, test } from 'vitest'
import { ZERO_UUID } from '#foundation/base'
import { encodePrincipal, encodeRequest } from '#kafka/protocol'
import { highwaterApis } from '#kafka/protocol/extensions'
import { buildBatch } from '#kafka/records'
import type { NodeConnection } from '#kafka/rpc'
import { controllerHandlers, handlers } from '#broker/server'
import type { Broker } from '#broker/server'
import { defineHandler } from '../../src/broker/server/handler.ts'
import type { RequestContext } from '../../src/broker/server/handler.ts'
import {
  apiNamed,
  ask,
  errorsIn,
  grant,
  requestOf,
  valuesIn,
} from '../harness/permissions/requests.ts'
import type { Fields } from '../harness/permissions/requests.ts'
import { SecuredWorld } from '../harness/permissions/secured-world.ts'
import { cases } from '../harness/permissions/table.ts'

const ANY_ACL = {
  resourceTypeFilter: 1,
  patternTypeFilter: 1,
  operation: 1,
  permissionType: 1,
  resourceNameFilter: null,
  principalFilter: null,
  hostFilter: null,
}
const FOR_REAL = { validateOnly: false }
/** The last version in which Produce and Fetch name their topics. */
const BY_NAME = 12

const errors = async (...request: Parameters<typeof ask>) => errorsIn(await ask(...request))

describe('the table of permissions', () => {
  test('a handler without permissions neither compiles nor serves', () => {
    // @ts-expect-error: `authorize` is required.
    const handler = defineHandler(apiNamed('ShareFetch'), { handle: () => null })
    const broker = { authorizer: { pendingAclLoadFor: () => null, accessOf: () => ({}) } }
    const context = { session: {} } as RequestContext
    expect(() => handler.handle(broker as unknown as Broker, {}, context)).toThrow('authorize')
  })

  test('has a case for every API that is served', () => {
    // Apache Kafka is held to the same table, so our own APIs have theirs in own-apis.test.ts.
    const served = [...handlers, ...controllerHandlers]
      .filter(({ api }) => !highwaterApis.has(api.key))
      .map(({ api }) => api.name)
    expect(served.filter((name) => !cases.some(({ api }) => api === name))).toEqual([])
  })

  test('each API is allowed with its permissions, and refused without any one of them', async () => {
    const { problems, outcomes } = await new SecuredWorld().trial()
    expect(problems).toEqual([])
    expect(outcomes.size).toBeGreaterThan(1_000)
  })
})

describe('two brokers, of which the first is the controller', () => {
  const world = new SecuredWorld()
  let admin: NodeConnection
  let alice: NodeConnection

  /** Replaces all ACLs, and gives the second broker time to read them. */
  async function setAcls(...creations: Fields[]): Promise<void> {
    expect(await errors(admin, 'DeleteAcls', ANY_ACL)).toEqual([])
    expect(await errors(admin, 'CreateAcls', { creations })).toEqual([])
    await world.sleep(1_000)
  }

  const scenario = (name: string, body: () => Promise<void>) => test(name, () => world.run(body))

  beforeAll(() =>
    world.run(async () => {
      await world.start(1)
      admin = await world.admin()
      alice = await world.user('alice')
      for (const name of ['topic', 'top.secret', 'vault'])
        await ask(admin, 'CreateTopics', { ...FOR_REAL, name })
      await world.start(2)
    }),
  )

  scenario('a revoked permission ends a waiting fetch and a fetch session', async () => {
    await setAcls(grant('alice', 'READ TOPIC'))
    const [sessionId] = valuesIn(
      await ask(alice, 'Fetch', { sessionEpoch: 0 }, BY_NAME),
      /sessionId/,
    )
    const next = (sessionEpoch: number) =>
      ask(
        alice,
        'Fetch',
        { sessionId, sessionEpoch, topics: [], minBytes: 1, maxWaitMs: 30_000 },
        BY_NAME,
      )
    const waiting = next(1)
    await world.sleep(1_000)
    await setAcls()
    expect(await errors(admin, 'Produce', { transactionalId: null }, BY_NAME)).toEqual([])
    for (const response of [await waiting, await next(2)]) {
      expect(valuesIn(response, /^partitions/)).toMatchObject([
        [{ errorCode: 29, highWatermark: -1, records: Buffer.alloc(0) }],
      ])
    }
    await setAcls(grant('alice', 'READ TOPIC'))
    expect(valuesIn(await next(3), /highWatermark/)).toEqual([1])
  })

  scenario("nobody can use or close another principal's fetch session", async () => {
    const [sessionId] = valuesIn(
      await ask(admin, 'Fetch', { sessionEpoch: 0 }, BY_NAME),
      /sessionId/,
    )
    const next = { sessionId, sessionEpoch: 1, topics: [] }
    expect(await errors(alice, 'Fetch', next, BY_NAME)).toEqual([70])
    await ask(alice, 'Fetch', { ...next, sessionEpoch: -1 }, BY_NAME)
    expect(await errors(admin, 'Fetch', next, BY_NAME)).toEqual([])
  })

  scenario('a refused reset of a queue names the topic id only with DESCRIBE', async () => {
    const [topicId] = valuesIn(await ask(admin, 'Metadata', { topicId: ZERO_UUID }), /^topicId$/)
    const answerWith = async (...needs: string[]) => {
      await setAcls(...needs.map((need) => grant('alice', need)))
      const response = await ask(alice, 'AlterShareGroupOffsets')
      return valuesIn(response, /^topicId$/)
    }
    expect(await answerWith('READ GROUP')).toEqual([ZERO_UUID])
    expect(await answerWith('READ GROUP', 'DESCRIBE TOPIC')).toEqual([topicId])
  })

  scenario("a refused batch does not hold up another user's producer id", async () => {
    await setAcls()
    const batch = (baseSequence: number) => ({
      name: 'vault',
      transactionalId: null,
      records: buildBatch([{ key: null, value: null }], {
        producerId: 7,
        producerEpoch: 0,
        baseSequence,
      }),
    })
    expect(await errors(alice, 'Produce', batch(0), BY_NAME)).toEqual([29])
    expect(await errors(admin, 'Produce', batch(1), BY_NAME)).toEqual([])
  })

  scenario('an Envelope or a replica id gives a user no permissions', async () => {
    await setAcls(grant('alice', 'READ TOPIC'))
    const inner = requestOf('CreateTopics', { ...FOR_REAL, name: 'forged' })
    const frame = encodeRequest(
      apiNamed('CreateTopics').request,
      7,
      { correlationId: 1, clientId: '' },
      inner,
    )
    const envelopeOf = (principal: string) => ({
      requestData: Buffer.concat(frame).subarray(4),
      requestPrincipal: encodePrincipal(principal),
      clientHostAddress: Buffer.from([127, 0, 0, 1]),
    })
    const atController = await world.user('alice', 1, 'CONTROLLERUSERS')
    expect(await errors(atController, 'Envelope', envelopeOf('User:ANONYMOUS'))).toEqual([31])
    // A broker's Envelope is opened, but the request inside has only the permissions of its client.
    expect(
      await errors(await world.admin(1, 'CONTROLLER'), 'Envelope', envelopeOf('User:alice')),
    ).toEqual([])
    expect(await errors(admin, 'ListOffsets', { name: 'forged' })).toEqual([3])
    expect(await errors(alice, 'Fetch', { replicaId: 2 }, BY_NAME)).toEqual([29])
  })

  scenario("the controller judges a forwarded request by the client's address", async () => {
    const forwarded = await world.user('alice', 2)
    await setAcls(grant('alice', 'ALTER_CONFIGS TOPIC', { host: world.clientMachine.address }))
    expect(await errors(forwarded, 'AlterConfigs')).toEqual([])
    await setAcls(grant('alice', 'ALTER_CONFIGS TOPIC', { host: '0.0.0.0' }))
    expect(await errors(forwarded, 'AlterConfigs')).toEqual([29])
  })

  scenario('a response is the same for a hidden topic and a missing one', async () => {
    await setAcls(grant('alice', 'ALL GROUP'), grant('alice', 'ALL TRANSACTIONAL_ID'))
    const apis = cases.filter(({ needs }) => needs.join().includes('TOPIC')).map(({ api }) => api)
    for (const api of new Set(apis)) {
      const about = async (name: string): Promise<string> => {
        const fields = { name, topic: name, resourceName: name, topicNames: [name] }
        return JSON.stringify(await ask(alice, api, fields, api === 'Fetch' ? BY_NAME : 3))
      }
      expect((await about('vault')).replaceAll('vault', 'nothing')).toBe(await about('nothing'))
    }
  })

  scenario('no cursor and no error of CreateTopics names a hidden topic', async () => {
    await setAcls(grant('alice', 'DESCRIBE TOPIC'), grant('alice', 'CREATE CLUSTER'))
    const page = await ask(alice, 'DescribeTopicPartitions', {
      topics: [],
      responsePartitionLimit: 1,
    })
    expect(page).toMatchObject({ topics: [{ name: 'topic' }], nextCursor: null })
    expect(await errors(alice, 'CreateTopics', { name: 'vault' })).toEqual([29])
    expect(await errors(alice, 'CreateTopics', { name: 'topic' })).toEqual([36])
    expect(JSON.stringify(await ask(alice, 'CreateTopics', { name: 'top_secret' }))).not.toContain(
      'top.secret',
    )
  })

  scenario('a request is served for its allowed topics and refused for the others', async () => {
    await setAcls(grant('alice', 'ALL TOPIC'))
    const topics = ['topic-new', 'other'].map((name) => ({ name, topicId: ZERO_UUID }))
    await ask(await world.user('alice', 2), 'Metadata', { topics })
    expect(await errors(admin, 'DescribeTopicPartitions', { topics })).toEqual([3])
    expect(
      await ask(alice, 'DeleteTopics', { topicNames: ['topic-new', 'vault'] }, 5),
    ).toMatchObject({
      responses: [
        { name: 'topic-new', errorCode: 0 },
        { name: 'vault', errorCode: 29 },
      ],
    })
    expect(await errors(admin, 'ListOffsets', { name: 'vault' })).toEqual([])
  })

  scenario('a response lists the operations that the caller may perform', async () => {
    await setAcls(grant('alice', 'READ TOPIC'), grant('alice', 'CREATE CLUSTER'))
    const response = await ask(alice, 'Metadata', {}, 9)
    expect(valuesIn(response, /AuthorizedOperations/)).toEqual([(1 << 3) | (1 << 8), 0])
  })

  scenario('creating an ACL that can never match logs a warning', async () => {
    const mistakes = [{ principal: 'user:bob' }, { host: 'localhost' }, { host: '::ffff:1.2.3.4' }]
    await setAcls(...[{}, ...mistakes].map((it) => grant('bob', 'READ TOPIC', it)))
    await ask(admin, 'CreateAcls', { creations: [grant('bob', 'READ GROUP')] })
    const warned = world.log.flatMap((line) => /^warn acl.useless.*? '(.*?)'/.exec(line)?.[1] ?? [])
    // Each of the two nodes warns once.
    expect(warned.sort()).toEqual(
      ['::ffff:1.2.3.4', 'localhost', 'user:bob'].flatMap((it) => [it, it]),
    )
  })

  scenario('an ACL for a range needs its level, and then counts on every broker', async () => {
    const deny = (host: string) =>
      grant('alice', 'ALTER_CONFIGS TOPIC', { host, permissionType: 2 })
    const range = `${world.clientMachine.address}/24`
    await setAcls(grant('alice', 'ALTER_CONFIGS TOPIC'))
    expect(await errors(admin, 'CreateAcls', { creations: [deny(range)] })).toEqual([35])
    const upgrade = { feature: 'metadata.version', maxVersionLevel: 32, upgradeType: 1 }
    expect(await errors(admin, 'UpdateFeatures', { ...FOR_REAL, ...upgrade })).toEqual([])
    const creations = ['', '10.0.0.0/33', '203.0.113.0/24'].map(deny)
    expect(await errors(admin, 'CreateAcls', { creations })).toEqual([42, 42])
    const atSecond = await world.user('alice', 2)
    expect(await errors(atSecond, 'AlterConfigs')).toEqual([])
    await setAcls(grant('alice', 'ALTER_CONFIGS TOPIC'), deny(range))
    for (const at of [alice, atSecond]) expect(await errors(at, 'AlterConfigs')).toEqual([29])
  })

  scenario('ACLs are checked, stored once, found and deleted by filters', async () => {
    const [read, write] = [grant('bob', 'READ TOPIC'), grant('bob', 'WRITE TOPIC')]
    await setAcls(read, read, grant('bob', 'DELETE GROUP'))
    const mistakes = [
      { resourceType: 1 },
      { resourceType: 4 },
      { resourceName: '' },
      { resourcePatternType: 2 },
      { principal: 'bob' },
      { operation: 1 },
      { permissionType: 0 },
    ]
    const creations = [read, write, ...mistakes.map((it) => ({ ...read, ...it }))]
    expect(await errors(admin, 'CreateAcls', { creations })).toEqual(mistakes.map(() => 42))
    const found = async (api: string, filter: Fields) =>
      valuesIn(await ask(admin, api, { ...ANY_ACL, ...filter }), /^operation/)
    const applying = { ...ANY_ACL, patternTypeFilter: 2, resourceNameFilter: 'topic-1' }
    expect(await found('DescribeAcls', applying)).toEqual([3, 4])
    expect(await found('DeleteAcls', { filters: [applying, applying] })).toEqual([3, 4, 3, 4])
    for (const api of ['DescribeAcls', 'DeleteAcls'])
      expect(await errors(admin, api, { ...ANY_ACL, operation: 0 })).toEqual([42])
    const tooMany = Array.from({ length: 10_001 }, () => read)
    expect(await errors(admin, 'CreateAcls', { creations: tooMany })).toContain(44)
    expect(await found('DescribeAcls', {})).toEqual([6])
  })

  scenario('a broker without an authorizer warns that the cluster has ACLs', async () => {
    await setAcls(grant('bob', 'READ TOPIC'))
    await world.start(3, { 'authorizer.class.name': '' })
    expect(world.log.filter((line) => line.includes('this node has no authorizer'))).toHaveLength(1)
  })
})

describe('the start', () => {
  test('a broker with an authorizer refuses a controller without one', async () => {
    const world = new SecuredWorld()
    await world.run(async () => {
      await world.start(1, { 'authorizer.class.name': '' })
      await expect(world.start(2)).rejects.toThrow('controller has no authorizer')
      // This is the first step of adding the authorizer to a running cluster.
      await world.start(3, { 'allow.everyone.if.no.acl.found': 'true' })
      expect(world.log.join('\n')).toMatch(/^warn .*controller has no authorizer/m)
      expect(await errors(await world.admin(3), 'CreateAcls')).toEqual([54])
    })
  })

  test('a controller that is no super user does not join a quorum', async () => {
    const [several, alone] = [new SecuredWorld(), new SecuredWorld()]
    const others = { 'super.users': 'User:admin' }
    const voters = { 'controller.quorum.voters': '1@m1:9093,2@m2:9093,3@m3:9093' }
    await expect(several.run(() => several.start(1, { ...others, ...voters }))).rejects.toThrow(
      /User:ANONYMOUS.*super\.users/,
    )
    await alone.run(() => alone.start(1, others))
    expect(alone.log.join('\n')).toMatch(/^warn .*User:ANONYMOUS.*super\.users/m)
  })

  test('a broker creates internal topics as its own principal', async () => {
    const world = new SecuredWorld()
    const jaas =
      'org.apache.kafka.common.security.plain.PlainLoginModule required username="bob" password="secret" user_bob="secret";'
    await world.run(async () => {
      const settings = {
        'super.users': 'User:bob',
        'controller.listener.names': 'CONTROLLERUSERS,CONTROLLER',
        'controller.quorum.voters': '1@m1:9095',
        'sasl.mechanism.controller.protocol': 'PLAIN',
        'listener.name.controllerusers.plain.sasl.jaas.config': jaas,
      }
      for (const id of [1, 2]) await world.start(id, settings)
      await ask(await world.user('bob', 2), 'FindCoordinator')
      expect(world.log.join('\n')).toContain('for CreateTopics by User:bob')
    })
  })

  test('a broker that is no super user joins when an ACL allows it', async () => {
    const world = new SecuredWorld()
    await world.run(async () => {
      await world.start(1, { 'super.users': 'User:bob' })
      const started = world.start(2, { 'super.users': 'User:bob' })
      await world.sleep(1_000)
      expect(world.log.join('\n')).toContain('is denied CLUSTER_ACTION')
      const creations = [grant('ANONYMOUS', 'CLUSTER_ACTION CLUSTER')]
      await ask(await world.user('bob'), 'CreateAcls', { creations })
      await started
    })
  })

  test.each([
    ['authorizer.class.name', 'com.example.Authorizer'],
    ['super.users', 'User:a;b'],
    ['early.start.listeners', 'CONTROLLER,OTHER'],
    ['early.start.listeners', 'USERS'],
  ])('refuses %s=%s', async (key, value) => {
    const world = new SecuredWorld()
    await expect(world.run(() => world.start(1, { [key]: value }))).rejects.toThrow(
      `Cannot set ${key}`,
    )
  })
})
