/**
 * `cluster events` and `doctor` on real ports: which cluster answers, and who sees what.
 *
 * @module-tag ci
 */
import { writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { nodeFetchJson, nodeFetchJsonAs, nodeIo } from '#foundation/io'
import { MetadataRequest, MetadataResponse } from '#kafka/protocol'
import { ClusterClient, parseBootstrap } from '#client'
import { findHttpNodes } from '#client/http'
import { isBootstrapServer, sourcesOf } from '../../src/app/cli/commands/cluster/event-sources.ts'
import { chooseCluster } from '../../src/app/cli/profile.ts'
import type { Settings } from '../harness/broker.ts'
import { highwater } from '../harness/cli.ts'
import { startInProcess } from '../harness/in-process-node.ts'
import { securedSettings } from '../harness/permissions/users.ts'
import { freePorts, temporaryFolder } from '../harness/processes.ts'

const home = temporaryFolder('events')

async function start(settings: Settings = {}) {
  const [kafka, port = 0] = await freePorts(2)
  const [bootstrap, http] = [`127.0.0.1:${kafka}`, `127.0.0.1:${port}`]
  const node = await startInProcess(
    {
      listeners: `PLAINTEXT://${bootstrap}`,
      'http.listener': http,
      'offsets.topic.num.partitions': '1',
      ...settings,
    },
    'node.id' in settings ? { clusterId: 'MkU3OEVBNTcwNTJENDM2Qk' } : {},
  )
  onTestFinished(() => node.stop())
  return { node, bootstrap, http, local: { host: '127.0.0.1', port } }
}

function hw(line: string, env: Settings = {}) {
  const none = { HIGHWATER_BOOTSTRAP: '', KAFKA_BOOTSTRAP_SERVERS: '', HIGHWATER_CONTEXT: '' }
  return highwater(line.split(' '), { env: { ...none, XDG_CONFIG_HOME: home, ...env } })
}

async function ok(line: string, env?: Settings): Promise<string> {
  const { code, stdout, stderr } = await hw(line, env)
  expect(code, stderr).toBe(0)
  return stdout
}

/** A client asks once for topics that do not exist, and never again. */
async function useOnce(choice: Parameters<typeof chooseCluster>[0], ...names: string[]) {
  const { bootstrap, security } = await chooseCluster(choice, {}, () => [])
  const io = { ...nodeIo(), fetchJson: nodeFetchJson }
  const client = new ClusterClient(io, parseBootstrap(bootstrap), 60_000, 'test', security)
  onTestFinished(() => client.close())
  const topics = names.map((name) => ({ name }))
  await client.send(MetadataRequest, MetadataResponse, { topics, allowAutoTopicCreation: true })
}

async function refusalsOf(flags: string) {
  const { stdout } = await hw(`doctor --format json ${flags}`)
  return JSON.parse(stdout).findings.filter(({ check }: { check: string }) =>
    /^topics-(not-created|refused-lately)$/.test(check),
  )
}

test('cluster events answers for the cluster that is named in any way, and --http wins', async () => {
  const [a, b] = [await start(), await start()]
  await ok(`topic create of-a -b ${a.bootstrap}`)
  await ok(`topic create of-b -b ${b.bootstrap}`)
  await ok(`context set a ${a.bootstrap}`)
  const file = join(home, 'a.properties')
  writeFileSync(file, `bootstrap.servers=${a.bootstrap}`)
  const ways: Array<[string, Settings]> = [
    ['', { HIGHWATER_BOOTSTRAP: a.bootstrap }],
    ['', { KAFKA_BOOTSTRAP_SERVERS: a.bootstrap }],
    ['', { HIGHWATER_CONTEXT: 'a' }],
    [' --context a', {}],
    [` --command-config ${file}`, {}],
    [` -b ${a.bootstrap}`, { HIGHWATER_BOOTSTRAP: b.bootstrap }],
    [` --http ${a.http}`, { HIGHWATER_BOOTSTRAP: b.bootstrap }],
  ]
  for (const [flags, env] of ways) {
    const events = await ok(`cluster events${flags}`, env)
    expect(events).toContain('(client "highwater-cli" at 127.0.0.1) created topic "of-a"')
    expect(events).not.toContain('of-b')
  }
})

test('the local node counts only if it belongs to the named cluster', async () => {
  const [named, other] = [await start(), await start()]
  // As if the port that the broker's configuration names were out of reach, and a tunnel led there.
  const tunnel = { host: 'localhost', port: named.local.port }
  const fetchJson: typeof nodeFetchJson = (url, ...rest) =>
    url.includes(named.http)
      ? Promise.reject(new Error('refused'))
      : nodeFetchJson(url.replace('localhost', '127.0.0.1'), ...rest)
  const client = new ClusterClient(
    { ...nodeIo(), fetchJson },
    parseBootstrap(named.bootstrap),
    60_000,
    'test',
  )
  onTestFinished(() => client.close())
  expect(await sourcesOf(client, tunnel)).toEqual({ addresses: [tunnel], missing: [] })
  expect(await sourcesOf(client, other.local)).toEqual({
    addresses: [],
    missing: [expect.stringContaining('Cannot ask node 1')],
  })
  expect(await isBootstrapServer(client, named.bootstrap, tunnel)).toBe(true)
  expect(await isBootstrapServer(client, named.bootstrap, other.local)).toBe(false)
})

test('a local port gets the password of a remote cluster only if it names that cluster', async () => {
  const named = await start()
  const logins: string[] = []
  let told: string | null | undefined
  // Stands for whatever listens on this machine, at the default port or at the brokers' http.listener.
  const server = createServer(({ headers: { authorization } }, response) => {
    if (authorization !== undefined) logins.push(authorization)
    response.writeHead(authorization ? 200 : 401)
    response.end(JSON.stringify(authorization ? { clusterId, nodeId: 1 } : { clusterId: told }))
  })
  const [port = 0] = await freePorts(1)
  await new Promise<void>((done) => server.listen(port, '127.0.0.1', done))
  onTestFinished(() => server.close().closeAllConnections())
  const local = { host: '127.0.0.1', port }
  const withLogin = nodeFetchJsonAs({ sasl: { httpAuthorization: async () => 'Basic secret' } })
  let configured: (url: string) => string | null
  const fetchJson: typeof nodeFetchJson = (url, ...rest) => {
    const real = url.includes(named.http) ? configured(url) : url
    return real === null ? Promise.reject(new Error('refused')) : withLogin(real, ...rest)
  }
  const io = { ...nodeIo(), fetchJson }
  const client = new ClusterClient(io, parseBootstrap(named.bootstrap), 60_000, 'test')
  onTestFinished(() => client.close())
  const { clusterId } = await client.metadata([])
  const remote = [{ id: 1, host: 'broker.example', port: 9092, rack: null, isFenced: false }]
  for (told of [undefined, 'another', clusterId]) {
    const count = told === clusterId ? 1 : 0
    configured = () => null
    expect((await sourcesOf(client, local)).addresses).toHaveLength(count)
    configured = (url) => url.replace(named.http, `127.0.0.1:${port}`)
    expect((await findHttpNodes(client, clusterId, remote, null)).found.size).toBe(count)
    expect(await isBootstrapServer(client, 'broker.example:9092', local)).toBe(false)
    expect(logins.splice(0)).toHaveLength(2 * count)
  }
  // The user has named a broker of this machine.
  told = undefined
  configured = () => null
  expect((await sourcesOf(client, local, true)).addresses).toEqual([local])
  await isBootstrapServer(client, named.bootstrap, local)
  expect(logins).toHaveLength(2)
})

test('a caller sees only the changes of what it may describe, also on loopback', async () => {
  const [users, controller] = await freePorts(2)
  const USERS = `127.0.0.1:${users}`
  const { http } = await start({
    ...securedSettings({ USERS, CONTROLLER: `127.0.0.1:${controller}` }, ['admin', 'bob', 'eve']),
    'node.id': '1',
    'process.roles': 'broker,controller',
    'controller.quorum.voters': `1@127.0.0.1:${controller}`,
    'inter.broker.listener.name': 'USERS',
    'sasl.mechanism.inter.broker.protocol': 'PLAIN',
    'listener.name.users.plain.sasl.jaas.config':
      'PlainLoginModule required username=admin password=secret user_admin=secret user_bob=secret user_eve=secret;',
    'super.users': 'User:admin;User:ANONYMOUS',
    'offsets.topic.replication.factor': '3',
  })
  const as = (user: string): string => {
    const file = join(home, `${user}.properties`)
    const jaas = `PlainLoginModule required username=${user} password=secret;`
    writeFileSync(
      file,
      `bootstrap.servers=${USERS}\nsecurity.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=${jaas}`,
    )
    return `--command-config ${file}`
  }
  for (const line of [
    'topic create open',
    'topic create private',
    'config set topic open retention.ms=123456789',
    'acl create --allow User:bob --operation describe --cluster',
    'acl create --allow User:bob --operation describe --topic open',
  ])
    await ok(`${line} ${as('admin')}`)
  await useOnce({ commandConfig: join(home, 'admin.properties') }, '__consumer_offsets')
  const seenBy = async (login: string) => {
    const { stdout, stderr } = await hw(`cluster events --http ${http} ${login}`.trim())
    expect(stdout).toContain('broker.unfenced')
    const words = ['topic "open"', 'private', '123456789', 'the ACL', 'not_created']
    return [
      ...words.filter((it) => stdout.includes(it)),
      ...(stderr.match(/Cannot show changes/) ?? []),
    ]
  }
  expect(await seenBy(as('admin'))).toEqual([
    'topic "open"',
    'private',
    '123456789',
    'the ACL',
    'not_created',
  ])
  expect(await seenBy(as('bob'))).toEqual(['topic "open"', 'the ACL'])
  expect(await seenBy(as('eve'))).toEqual(['Cannot show changes'])
  expect(await seenBy('')).toEqual(['Cannot show changes'])
  expect(await (await fetch(`http://${http}/api/%65vents`)).text()).not.toMatch(
    /private|User:admin/,
  )
  expect(await refusalsOf(as('admin'))).toMatchObject([
    {
      severity: 'critical',
      evidence: [expect.stringContaining('offsets.topic.replication.factor=3')],
    },
  ])
})

test('a refused topic fails doctor only until enough brokers have started', async () => {
  const [controller, first, second] = await freePorts(3)
  const bootstrap = `127.0.0.1:${first}`
  const common = {
    'controller.listener.names': 'CONTROLLER',
    'controller.quorum.voters': `1@127.0.0.1:${controller}`,
    'default.replication.factor': '2',
    'offsets.topic.replication.factor': '2',
  }
  await start({
    ...common,
    'node.id': '1',
    'process.roles': 'broker,controller',
    listeners: `PLAINTEXT://${bootstrap},CONTROLLER://127.0.0.1:${controller}`,
  })
  await useOnce({ bootstrap }, 'early', '__consumer_offsets')
  const evidence = [expect.any(String), expect.any(String)]
  expect(await refusalsOf(`-b ${bootstrap}`)).toMatchObject([{ severity: 'critical', evidence }])
  const listeners = `PLAINTEXT://127.0.0.1:${second}`
  await start({ ...common, 'node.id': '2', 'process.roles': 'broker', listeners })
  await expect
    .poll(() => refusalsOf(`-b ${bootstrap}`), { timeout: 10_000 })
    .toMatchObject([{ severity: 'note', evidence }])
})

test('doctor names the setting of each internal topic that cannot be created', async () => {
  const [registry] = await freePorts(1)
  const { node, bootstrap } = await start({
    'offsets.topic.replication.factor': '3',
    'transaction.state.log.replication.factor': '3',
    'share.coordinator.state.topic.replication.factor': '2',
    'schema.registry.listener': `127.0.0.1:${registry}`,
  })
  const findings = async (check: string) => {
    const { stdout } = await hw(`doctor --format json -b ${bootstrap}`)
    return (JSON.parse(stdout) as { findings: Array<{ check: string }> }).findings.filter(
      (it) => it.check === check,
    )
  }
  expect(await findings('internal-topics-need-brokers')).toMatchObject([
    {
      severity: 'warning',
      evidence: [
        /^__consumer_offsets.* offsets.topic.replication.factor=3/,
        /^__transaction_state.* transaction.state.log.replication.factor=3/,
        /^__share_group_state.* share.coordinator.state.topic.replication.factor=2/,
        /^_schemas.* offsets.topic.replication.factor=3/,
      ].map((it) => expect.stringMatching(it)),
    },
  ])
  const waiting = new AbortController()
  onTestFinished(() => waiting.abort())
  fetch(`${node.schemaRegistryUrl}/subjects`, { signal: waiting.signal }).catch(() => {})
  const named = /"_schemas".*lower offsets.topic.replication.factor=3/
  await expect.poll(() => node.log.join('\n'), { timeout: 60_000 }).toMatch(named)
  expect(await findings('topics-not-created')).toMatchObject([
    { severity: 'critical', evidence: [expect.stringMatching(named)] },
  ])
})
