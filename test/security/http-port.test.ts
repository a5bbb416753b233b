/** HTTPS and the console on two nodes that have only SASL_SSL listeners, and on a standalone node. */
import { writeFileSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { request } from 'node:https'
import type { RequestOptions } from 'node:https'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import { afterAll, expect, onTestFinished, test, vi } from 'vitest'
import { nodeFetchJson, nodeIo, serveHttp } from '#foundation/io'
import type { Io } from '#foundation/io'
import { NodeConnection } from '#kafka/rpc'
import { readClientSecurity } from '#kafka/security'
import { ClusterClient } from '#client'
import { findScramListener } from '#client/security'
import type { AccessDone } from '#operations/console/contract'
import type { Settings } from '../harness/broker.ts'
import { highwater } from '../harness/cli.ts'
import { startInProcess } from '../harness/in-process-node.ts'
import { longTimeouts } from '../harness/long-timeouts.ts'
import { ask, errorsIn, grant } from '../harness/permissions/requests.ts'
import { freePorts, temporaryFolder } from '../harness/processes.ts'
import { WAIT_MS } from '../harness/test-cluster.ts'
import { storeFiles } from '../harness/tls/pki.ts'
import { app, ca, server, stranger } from './tls/nodes.fixture.ts'

const [quorum, kafka1 = 0, kafka2 = 0, http1 = 0, http2 = 0, httpAlone = 0] = await freePorts(6)
const stores = storeFiles(server, ca)
const USERS = ['admin', 'reader', 'nobody'].map((user) => `user_${user}="a:b"`).join(' ')
const jaas = (options: string): string => `PlainLoginModule required ${options};`
const SECURED = {
  ...stores,
  'listener.security.protocol.map': 'IN:SASL_SSL,CONTROLLER:SSL',
  'inter.broker.listener.name': 'IN',
  'sasl.enabled.mechanisms': 'PLAIN',
  'listener.name.in.plain.sasl.jaas.config': jaas(USERS),
  'ssl.client.auth': 'required',
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:admin;User:CN=node;User:ANONYMOUS',
  'connection.failed.authentication.delay.ms': '0',
}

/** The port is on loopback, but the node believes that it is open to the network. */
const seams: Partial<Io> = {
  serveHttp: async (address, load) => ({ ...(await serveHttp(address, load)), host: '0.0.0.0' }),
}

function startMember(id: number, kafka: number, http: number) {
  const settings = {
    ...SECURED,
    ...longTimeouts,
    'node.id': `${id}`,
    'process.roles': id === 1 ? 'broker,controller' : 'broker',
    'controller.quorum.voters': `1@127.0.0.1:${quorum}`,
    'controller.listener.names': 'CONTROLLER',
    listeners: `IN://127.0.0.1:${kafka}${id === 1 ? `,CONTROLLER://127.0.0.1:${quorum}` : ''}`,
    'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-512',
    'listener.name.in.scram-sha-512.sasl.jaas.config': 'ScramLoginModule required;',
    'sasl.mechanism.inter.broker.protocol': 'PLAIN',
    'listener.name.in.plain.sasl.jaas.config': jaas(`username=admin password="a:b" ${USERS}`),
    'http.listener': `https://127.0.0.1:${http}`,
    'controlled.shutdown.enable': 'false',
  }
  return startInProcess(settings, { seams, clusterId: 'MkU3OEVBNTcwNTJENDM2Qk' })
}

const clientKeys = (user: string): Settings => ({
  ...Object.fromEntries(Object.entries(stores).filter(([key]) => key.includes('truststore'))),
  'security.protocol': 'SASL_SSL',
  'sasl.mechanism': 'PLAIN',
  'sasl.jaas.config': jaas(`username=${user} password="a:b"`),
})

function connect(user: string, port: number, principal?: string) {
  const security = {
    ...readClientSecurity((key) => clientKeys(user)[key], nodeIo()),
    ...(principal && { actsFor: { principal, clientHost: '127.0.0.1', secret: '' } }),
  }
  const to = { host: '127.0.0.1', port, clientId: 'test', timeoutMs: WAIT_MS }
  return NodeConnection.connect({ ...nodeIo(), ...to, security })
}

/** Readers may read `topic`, but not its settings, and may not know of `hidden`. */
async function prepare(port: number, nodeId: number): Promise<void> {
  const admin = await connect('admin', port)
  const creations = ['reader', 'CN=app,O=shop'].flatMap((user) => [
    grant(user, 'DESCRIBE CLUSTER'),
    grant(user, 'READ TOPIC'),
  ])
  expect(errorsIn(await ask(admin, 'CreateAcls', { creations }))).toEqual([])
  const assignments = [{ partitionIndex: 0, brokerIds: [nodeId] }]
  for (const name of ['topic', 'hidden']) {
    await ask(admin, 'CreateTopics', { name, assignments, validateOnly: false })
    await vi.waitFor(
      async () =>
        expect(errorsIn(await ask(admin, 'Produce', { name, transactionalId: null }, 9))).toEqual(
          [],
        ),
      WAIT_MS,
    )
  }
  admin.close()
}

const nodes = [await startMember(1, kafka1, http1), await startMember(2, kafka2, http2)]
afterAll(async () => {
  for (const node of nodes.toReversed()) await node.stop()
})
await prepare(kafka2, 2)

const admin = { auth: 'admin:a:b' }
const reader = { auth: 'reader:a:b' }
const byCertificate = { key: app.key, cert: app.certificate }

function open(who: RequestOptions, path: string, body?: object): Promise<IncomingMessage> {
  const { port = http1 } = who
  const headers = { Origin: `https://127.0.0.1:${port}`, 'Content-Type': 'application/json' }
  const to = { host: '127.0.0.1', port, path, ca: ca.certificate, agent: false }
  return new Promise((resolve, reject) => {
    request({ ...to, method: body ? 'POST' : 'GET', headers, ...who }, resolve)
      .on('error', reject)
      .end(body && JSON.stringify(body))
  })
}

/** The status, a space and the body. */
async function call(...args: Parameters<typeof open>): Promise<string> {
  const response = await open(...args)
  return `${response.statusCode} ${await text(response)}`
}

/** The first event of a live view. */
async function view(who: RequestOptions, name: string, query = {}): Promise<string> {
  const views = JSON.stringify([[name, { search: '', limit: 100, ...query }]])
  const input = await open(who, `/console/live?views=${encodeURIComponent(views)}`)
  onTestFinished(() => void input.destroy())
  for await (const line of createInterface({ input }).on('error', () => {})) return line
  return ''
}

const record = (topic: string) => ({ topic, partition: 0, offset: 0 })
const message = { topic: 'topic', partition: 0, acks: '1', key: null, value: '', headers: [] }

test('health is open, and the other routes need a user who may describe the cluster', async () => {
  expect(await call({}, '/health/ready')).toMatch(/^200/)
  for (const path of ['/metrics', '/api/node', '/console/node/sizes']) {
    expect(await call({}, path)).toMatch(/^401.*"clusterId":"MkU3OEVBNTcwNTJENDM2Qk"/)
    expect(await call({ auth: 'reader:wrong' }, path)).toMatch(/^401/)
    expect(await call({ auth: 'nobody:a:b' }, path)).toMatch(/^403.*no permission to DESCRIBE/)
    expect(await call(reader, path)).toMatch(/^200/)
    expect(await call(byCertificate, path)).toMatch(/^200/)
  }
  await expect(
    call({ key: stranger.key, cert: stranger.certificate }, '/metrics'),
  ).rejects.toThrow()
})

test('the routes of a node leave out the topics that the user may not describe', async () => {
  for (const path of [
    '/api/durability',
    '/console/node/sizes?topic=hidden&topic=topic',
    '/console/node/sizes/all',
    '/console/node/topics',
  ]) {
    expect(await call({ ...admin, port: http2 }, path)).toContain('hidden')
    expect(await call({ ...reader, port: http2 }, path)).toMatch(/^200(?!.*hidden).*"topic"/)
  }
  expect(await call({ ...reader, port: http2 }, '/console/node/log/hidden/0')).toMatch(/^403/)
  expect(await call(reader, '/api/flush', {})).toMatch(/^403.*no permission to ALTER/)
})

test.each([
  ['password', reader],
  ['certificate', byCertificate],
])(
  'the console has only the permissions of a user with a %s, on another broker too',
  { tags: 'ci' },
  async (kind, who) => {
    expect(await view(admin, 'topics')).toContain('hidden')
    expect(await view(who, 'topics')).toMatch(/"topic":"topic".*"records":[1-9].*"total":1/)
    expect(await call(who, '/console/messages/record', record('topic'))).toMatch(/^200.*dg==/)
    const topic = { topic: `hidden-${kind}`, partitions: 1 }
    for (const [path, body] of [
      ['/console/messages/record', record('hidden')],
      ['/console/change/produce', message],
      ['/console/change/createTopic', topic],
      ['/console/change/flush', { topic: null }],
    ] as const) {
      expect(await call(who, path, body)).toMatch(/^40[03]/)
      expect(await call(admin, path, body)).toMatch(/^200/)
    }
    expect(await view(admin, 'events')).toContain('hidden')
  },
)

test(
  'the overviews work for a user with few permissions, and name no hidden topic',
  { tags: 'ci' },
  async () => {
    const query = {
      disks: null,
      nodes: [2],
      kind: 'disk',
      sort: 'name',
      topic: 'topic',
      partition: 0,
    }
    await call(admin, '/console/change/flush', { topic: 'hidden' })
    for (const name of [
      'findings',
      'exposure',
      'allDisksLost',
      'plug',
      'nodes',
      'groups',
      'events',
      'ends',
    ]) {
      expect(await view(reader, name, query)).toMatch(/"value":(?!.*(hidden|could not be asked))/)
    }
  },
)

test(
  'the client settings of a new user connect as the console shows them',
  { tags: 'ci' },
  async () => {
    const permissions = {
      produce: '',
      consume: 'topic',
      groups: '',
      transactionalIds: '',
      password: '',
    }
    const create = (name: string) =>
      call(admin, '/console/change/createUser', { ...permissions, name })
    expect(await create('*')).toMatch(/^400.*is everybody/)
    const { secrets = [] } = JSON.parse((await create('mail')).slice(4)) as AccessDone
    const cwd = temporaryFolder('user')
    for (const [index, file] of ['password', 'java', 'librdkafka', 'ca.pem'].entries())
      writeFileSync(join(cwd, file), secrets[index]?.[1] ?? '')
    for (const file of ['java', 'librdkafka']) {
      const list = () => highwater(['topic', 'list', '--command-config', file], { cwd })
      await expect.poll(list).toMatchObject({ code: 0 })
    }
  },
)

test('a new user does not get the CA of a listener with another key store', async () => {
  const [port] = await freePorts(1)
  const own = Object.entries(storeFiles(stranger, ca)).map(
    ([key, it]) => [`listener.name.out.${key}`, it] as const,
  )
  const node = await startInProcess({
    ...SECURED,
    ...Object.fromEntries(own),
    listeners: `IN://127.0.0.1:0,OUT://127.0.0.1:${port}`,
    'listener.security.protocol.map': 'IN:SASL_SSL,OUT:SASL_SSL',
    'listener.name.out.sasl.enabled.mechanisms': 'SCRAM-SHA-512',
    'listener.name.out.scram-sha-512.sasl.jaas.config': 'ScramLoginModule required;',
  })
  onTestFinished(() => node.stop())
  const security = readClientSecurity((key) => clientKeys('admin')[key], nodeIo())
  const to = [{ host: '127.0.0.1', port: node.port('IN') }]
  const client = new ClusterClient(
    { ...nodeIo(), fetchJson: nodeFetchJson },
    to,
    WAIT_MS,
    'test',
    security,
  )
  onTestFinished(() => client.close())
  expect(await findScramListener(client)).toMatchObject({
    servers: [`127.0.0.1:${port}`],
    trusted: null,
  })
})

test('a client that is no super user cannot name another user', async () => {
  await expect(connect('reader', kafka1, 'User:admin')).rejects.toThrow(/Lost/)
})

test.each([
  [['flush', '-b', `127.0.0.1:${kafka1}`]],
  [['events', '--http', `https://127.0.0.1:${http1}`]],
])('a command logs in over HTTPS with --command-config (%#)', async (args) => {
  const file = join(temporaryFolder('http'), 'client.properties')
  writeFileSync(
    file,
    Object.entries(clientKeys('admin'))
      .map((pair) => pair.join('='))
      .join('\n'),
  )
  const ended = await highwater(['cluster', ...args, '--command-config', file])
  expect(ended).toMatchObject({ code: 0, stderr: '' })
})

test(
  'a standalone node on loopback keeps its metrics open, and its console asks for a user',
  { tags: 'ci' },
  async () => {
    const port = httpAlone
    const node = await startInProcess({
      ...SECURED,
      listeners: 'IN://127.0.0.1:0',
      'http.listener': `https://127.0.0.1:${port}`,
    })
    onTestFinished(() => node.stop())
    await prepare(node.port('IN'), 1)
    const path = '/console/messages/record'
    expect(await call({ port }, '/metrics')).toMatch(/^200/)
    expect(await call({ port }, path, record('topic'))).toMatch(/^401/)
    expect(await call({ ...reader, port }, path, record('topic'))).toMatch(/^200/)
    expect(await call({ ...reader, port }, path, record('hidden'))).toMatch(/^400/)
    expect(await view({ ...reader, port }, 'topics')).toMatch(/"records":1,.*"total":1/)
    // Its public listener knows no console users. The node's permissions must not stand in.
    const refused = await connect('admin', node.port('IN'), 'User:reader')
    await expect(ask(refused, 'Metadata')).rejects.toThrow('cannot act for a user of this console')
  },
)
