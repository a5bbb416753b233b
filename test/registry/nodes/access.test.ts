/** Who gets into the registry, and who may do what. `real-ports.test.ts` has TLS and tokens. */
import { describe, expect, test } from 'vitest'
import { ZERO_UUID } from '#foundation/base'
import { errorName } from '#kafka/protocol'
import { AppendAtEndRequest, AppendAtEndResponse } from '#kafka/protocol/extensions'
import type { Sender } from '../../../src/foundation/io/plain-http.fixture.ts'
import { ask as askBroker, errorsIn, grant } from '../../harness/permissions/requests.ts'
import { SecuredWorld } from '../../harness/permissions/secured-world.ts'
import type { Settings, SimulatedNode } from '../../harness/test-world.ts'
import { ask, named, REGISTRY, RegistryWorld, send } from './nodes.fixture.ts'

const ci = { tags: 'ci' }
const NO_AUTHORIZER = { 'authorizer.class.name': '' }
const ANONYMOUS = { 'schema.registry.allow.anonymous': 'true' }

/** Each user has one permission. Those on topics hold for all whose name begins with `topic`. */
const PERMISSIONS = {
  describer: 'DESCRIBE TOPIC',
  reader: 'READ TOPIC',
  writer: 'WRITE TOPIC',
  deleter: 'DELETE TOPIC',
  configurer: 'ALTER_CONFIGS TOPIC',
  operator: 'ALTER_CONFIGS CLUSTER',
}
const USERS = [...Object.keys(PERMISSIONS), 'nobody', 'root']
const SEEING = ['describer', 'reader', 'writer', 'deleter']

function as(user: string, password = 'secret'): Sender {
  return { headers: { authorization: `Basic ${btoa(`${user}:${password}`)}` } }
}

type Story = (node: SimulatedNode, world: SecuredWorld) => Promise<void>

function secured(settings: Settings, story: Story): Promise<void> {
  const world = new SecuredWorld()
  return world.run(async () => {
    const all = { ...REGISTRY, 'super.users': 'User:ANONYMOUS;User:root', ...settings }
    await world.start(1, all, USERS)
    await story(world.node(1), world)
  })
}

/** The id 1 is that of `topic-value`, and 2 that of `hidden`. */
function withPermissions(story: Story): Promise<void> {
  return secured({}, async (node, world) => {
    const creations = Object.entries(PERMISSIONS).map(([user, permission]) =>
      grant(user, permission),
    )
    expect(errorsIn(await askBroker(await world.admin(), 'CreateAcls', { creations }))).toEqual([])
    await ask(node, 'POST /subjects/topic-value/versions', named('open'), as('root'))
    await ask(node, 'POST /subjects/hidden/versions', named('hush'), as('root'))
    await story(node, world)
  })
}

/** The users, beside root, who are not refused for their permissions. */
async function whoMay(node: SimulatedNode, route: string, body?: object): Promise<string[]> {
  const admitted: string[] = []
  for (const user of USERS.filter((it) => it !== 'root')) {
    const response = await send(node, route, body, as(user))
    expect(response, route).toMatch(/^(200|403|404|422) /)
    if (!response.startsWith('403')) admitted.push(user)
  }
  return admitted
}

function referringTo(subject: string, type: string, name = 'outer') {
  const schema = JSON.stringify({ type: 'record', name, fields: [{ name: 'f', type }] })
  return { schema, references: [{ name: type, subject, version: 1 }] }
}

describe('with an authorizer', () => {
  test('each route needs the permission that the guide names', () =>
    withPermissions(async (node) => {
      const schema = named('open')
      const level = { compatibility: 'NONE' }
      const { guid } = await ask<{ guid: string }>(
        node,
        'GET /schemas/ids/1',
        undefined,
        as('root'),
      )
      const reads = ['', '/1', '/latest/schema', '/1/referencedby']
      const table: Array<readonly [route: string, users: string[], body?: object]> = [
        ...reads.map((it) => [`GET /subjects/topic-value/versions${it}`, SEEING] as const),
        ...['', '/schema', '/subjects', '/versions'].map(
          (it) => [`GET /schemas/ids/1${it}`, SEEING] as const,
        ),
        [`GET /schemas/guids/${guid}`, SEEING],
        ['GET /subjects/topic-value/metadata', SEEING],
        ['GET /config/topic-key', SEEING],
        ['GET /mode/topic', SEEING],
        ['POST /subjects/topic-value', SEEING, schema],
        ['POST /compatibility/subjects/topic-value/versions', SEEING, schema],
        ['POST /compatibility/subjects/topic-value/versions/1', SEEING, schema],
        ['POST /subjects/topic-key/versions', ['writer'], schema],
        ['POST /subjects/hidden-value/versions', [], schema],
        ['DELETE /subjects/topic-key/versions/1', ['deleter']],
        ['DELETE /subjects/topic-key?permanent=true', ['deleter']],
        ['PUT /config/topic-value', ['configurer'], level],
        ['DELETE /config/topic-value', ['configurer']],
        ['PUT /mode/topic-value', ['configurer'], { mode: 'READWRITE' }],
        ['DELETE /mode/topic-value?recursive=true', ['configurer']],
        ['PUT /config', ['operator'], level],
        ['PUT /config/:.:', ['operator'], level],
        ['DELETE /config', ['operator']],
        ['PUT /mode', ['operator'], { mode: 'READWRITE' }],
        ['DELETE /mode', ['operator']],
        // An import needs the permission on the cluster beside that on the topic.
        ['PUT /mode/topic-new', [], { mode: 'IMPORT' }],
        ['POST /subjects/topic-new/versions', [], { ...schema, id: 9 }],
      ]
      for (const [route, users, body] of table) {
        expect(await whoMay(node, route, body), route).toEqual(users)
      }
    }))

  test('lists and ids hide what the user may not see', ci, () =>
    withPermissions(async (node) => {
      const root = as('root')
      await ask(node, 'POST /subjects/hidden-twin/versions', named('open'), root)
      await ask(
        node,
        'POST /subjects/hidden-user/versions',
        referringTo('topic-value', 'open'),
        root,
      )
      await ask(node, 'PUT /config/hidden-alias', { alias: 'topic-value' }, root)
      await ask(node, 'PUT /config/topic-alias', { alias: 'hidden' }, root)
      const { guid } = await ask<{ guid: string }>(node, 'GET /schemas/ids/2', undefined, root)
      const get = (path: string) => ask(node, `GET ${path}`, undefined, as('reader'))
      expect(await get('/subjects?deleted=true')).toEqual(['topic-value'])
      expect(await get('/schemas/ids/1/subjects')).toEqual(['topic-value'])
      expect(await get('/schemas/ids/1/versions')).toEqual([{ subject: 'topic-value', version: 1 }])
      expect(await get('/subjects/topic-value/versions/1/referencedby')).toEqual([])
      expect(await get(`/schemas/guids/${guid}/ids`)).toEqual([])
      for (const path of ['/schemas?aliases=true', '/schemas/ids/1?subject=hidden-twin']) {
        expect(JSON.stringify(await get(path))).not.toMatch(/hidden|hush/)
      }
      for (const path of [
        'ids/2',
        'ids/2?subject=topic-value',
        'ids/2/subjects',
        `guids/${guid}`,
      ]) {
        expect(await whoMay(node, `GET /schemas/${path}`), path).toEqual([])
      }
    }),
  )

  test('an alias gives no permission on its target', ci, () =>
    withPermissions(async (node) => {
      await ask(node, 'PUT /config/topic-alias', { alias: 'hidden' }, as('configurer'))
      expect(await whoMay(node, 'GET /subjects/topic-alias/versions/1')).toEqual([])
      expect(await whoMay(node, 'POST /subjects/topic-alias', named('hush'))).toEqual([])
      expect(await whoMay(node, 'POST /subjects/topic-alias/versions', named('hush'))).toEqual([])
      expect(await whoMay(node, 'DELETE /subjects/topic-alias')).toEqual([])
    }),
  )

  test('nor does a reference, or the reference of a reference', ci, () =>
    withPermissions(async (node) => {
      const direct = referringTo('hidden', 'hush', 'middle')
      expect(await whoMay(node, 'POST /subjects/topic-middle/versions', direct)).toEqual([])
      await ask(node, 'POST /subjects/topic-middle/versions', direct, as('root'))
      const indirect = referringTo('topic-middle', 'middle')
      expect(await whoMay(node, 'POST /subjects/topic-outer/versions', indirect)).toEqual([])
      const middle = 'GET /subjects/topic-middle/versions/1'
      expect(await whoMay(node, middle)).toEqual(SEEING)
      expect(await whoMay(node, `${middle}?format=resolved`)).toEqual([])
    }),
  )

  test('a broker asks the leader as itself, and a user cannot', ci, () => {
    const entries = USERS.map((user) => `user_${user}="secret"`).join(' ')
    const settings = {
      ...REGISTRY,
      'super.users': 'User:ANONYMOUS;User:root',
      'inter.broker.listener.name': 'USERS',
      'sasl.mechanism.inter.broker.protocol': 'PLAIN',
      'listener.name.users.plain.sasl.jaas.config': `PlainLoginModule required username=root password=secret ${entries};`,
    }
    return secured(settings, async (first, world) => {
      await world.start(2, settings, USERS)
      const creations = [grant('writer', 'WRITE TOPIC')]
      await askBroker(await world.admin(), 'CreateAcls', { creations })
      await world.sleep(500)
      for (const node of [world.node(2), first]) {
        await ask(node, `POST /subjects/topic${node.id}/versions`, named('a'), as('writer'))
      }
      for (const node of [world.node(2), first]) {
        expect(await ask(node, 'GET /subjects', undefined, as('writer'))).toEqual([
          'topic1',
          'topic2',
        ])
      }
      const request = {
        topicId: first.running.metadata.image.topics.byName('_schemas')?.id ?? ZERO_UUID,
        partitionIndex: 0,
        offset: -1,
        lastEpoch: -1,
        batch: null,
        reservingId: -1,
      }
      const { errorCode } = await (
        await world.user('writer')
      ).send(AppendAtEndRequest, AppendAtEndResponse, request)
      expect(errorName(errorCode)).toBe('TOPIC_AUTHORIZATION_FAILED')
    })
  })
})

describe('the login', () => {
  test.for([
    ['an authorizer', {}],
    ['only SASL', NO_AUTHORIZER],
  ] as const)('is needed on a node with %s, and no secret is logged', ci, ([, settings]) =>
    secured(settings, async (node) => {
      const token = { headers: { authorization: 'Bearer hunter2' } }
      for (const sender of [{}, as('root', 'hunter2'), as('hunter2', 'secret'), token]) {
        expect(await send(node, 'GET /subjects', undefined, sender)).toMatch(/^401 (?!.*hunter2)/)
      }
      expect(await ask(node, 'GET /subjects', undefined, as('root'))).toEqual([])
      const logged = JSON.stringify(node.lines)
      expect(logged).toContain('registry.login_failed')
      for (const secret of ['hunter2', btoa('root:hunter2'), btoa('root:secret')]) {
        expect(logged).not.toContain(secret)
      }
    }),
  )

  test('gives every permission on a node without an authorizer', ci, () =>
    secured(NO_AUTHORIZER, async (node) => {
      expect(await whoMay(node, 'PUT /config', { compatibility: 'NONE' })).toContain('nobody')
    }),
  )

  test('needs TLS beyond loopback', ci, () =>
    secured({}, async (node) => {
      const from = (isTls: boolean) => ({ ...as('root'), peer: { host: '10.0.0.9', isTls } })
      expect(await send(node, 'GET /subjects', undefined, from(false))).toMatch(/^403.*needs HTTPS/)
      expect(await send(node, 'GET /subjects', undefined, from(true))).toBe('200 []')
    }),
  )

  test('may be left out with schema.registry.allow.anonymous, but not be wrong', ci, () =>
    secured(ANONYMOUS, async (node, world) => {
      const far = { peer: { host: '10.0.0.9' } }
      expect(await send(node, 'GET /subjects', undefined, far)).toBe('200 []')
      expect(await send(node, 'GET /subjects', undefined, as('root', 'wrong'))).toMatch(/^401/)

      // Now the anonymous user may run the node, and read the schemas of one topic.
      const creations = ['CLUSTER_ACTION CLUSTER', 'READ TOPIC'].map((it) => grant('ANONYMOUS', it))
      await askBroker(await world.admin(), 'CreateAcls', { creations })
      node.kill()
      await world.start(1, { ...REGISTRY, ...ANONYMOUS, 'super.users': 'User:root' }, USERS)
      expect(await send(node, 'GET /subjects/topic/versions')).toMatch(/^404/)
      expect(await send(node, 'POST /subjects/topic/versions', named('a'))).toMatch(
        /^403.*User:ANONYMOUS/,
      )
    }),
  )
})

test.for([
  ['127.0.0.1', { host: 'localhost:8081' }, 200],
  ['127.0.0.1', { host: 'registry.test' }, 200],
  ['127.0.0.1', { host: 'registry.test', origin: 'https://registry.test' }, 200],
  ['127.0.0.1', { host: 'localhost:8081', origin: 'http://localhost:3000' }, 403],
  ['127.0.0.1', { host: 'localhost:8081', origin: 'null' }, 403],
  ['127.0.0.1', { host: 'rebound.test' }, 403],
  ['127.0.0.1', { host: 'a b' }, 403],
  ['0.0.0.0', { host: 'any-name.test' }, 200],
  ['0.0.0.0', { host: 'registry.test', origin: 'http://registry.test' }, 200],
  ['0.0.0.0', { host: 'rebound.test', origin: 'http://rebound.test' }, 403],
] as const)('a port on %s answers the headers %j with %i', ci, ([address, headers, status]) => {
  const world = new RegistryWorld({
    'schema.registry.listener': `${address}:8081`,
    'http.allowed.hosts': 'registry.test',
  })
  return world.run(async () => {
    const node = await world.start()
    // An earlier request with the same Host must not open the door.
    await send(node, 'GET /', undefined, { headers: { host: headers.host } })
    expect(Number.parseInt(await send(node, 'GET /', undefined, { headers }))).toBe(status)
  })
})
