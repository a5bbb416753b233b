/** The shop as a company runs it: an administrator has declared its topics, and given it roles. */
import { cpSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'

import type { Declaration } from '#libraries/queue'
import { singleNodeSettings } from '../../harness/broker.ts'
import type { Settings } from '../../harness/broker.ts'
import { callHere } from '../../harness/cli.ts'
import { startInProcess } from '../../harness/in-process-node.ts'
import { LENIENT_POLICY, startManagedKafka } from '../../harness/managed/managed-kafka.ts'
import { Child, freePorts } from '../../harness/processes.ts'
import { PATIENCE_MS, WARNING } from '../deployment.ts'
import { until } from './buyers.ts'
import { projectWithShop } from './site.ts'

interface Cluster {
  /** Whoever connects here is a super user. */
  readonly admin: string
  readonly users: string
  readonly settings: Settings
}

async function newCluster(): Promise<Cluster> {
  const [admin = '', users = '', controller = ''] = (await freePorts(3)).map(
    (port) => `127.0.0.1:${port}`,
  )
  const listeners = `PLAINTEXT://${admin},USERS://${users}`
  const settings = {
    ...singleNodeSettings,
    'node.id': '1',
    'process.roles': 'broker,controller',
    'controller.quorum.voters': `1@${controller}`,
    'controller.listener.names': 'CONTROLLER',
    listeners: `${listeners},CONTROLLER://${controller}`,
    'advertised.listeners': listeners,
    'listener.security.protocol.map':
      'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,USERS:SASL_PLAINTEXT',
    'sasl.enabled.mechanisms': 'SCRAM-SHA-512',
    'listener.name.users.scram-sha-512.sasl.jaas.config':
      'org.apache.kafka.common.security.scram.ScramLoginModule required;',
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS',
    'auto.create.topics.enable': 'false',
  }
  return { admin, users, settings }
}

/** Runs a command as the administrator. It must succeed without a warning. */
async function command({ admin }: Cluster, line: string, stdin = ''): Promise<string> {
  const { code, stdout, stderr } = await callHere([...line.split(' '), '-b', admin], { stdin })
  expect(code, `${line}: ${stderr}`).toBe(0)
  expect(stderr.match(WARNING), line).toBeNull()
  return stdout
}

function pairs(settings: Settings, flag = ''): string {
  return Object.entries(settings)
    .map(([key, value]) => `${flag}${key}=${value}`)
    .join(' ')
}

/** Creates what the dry run prints, as Terraform would, and returns the topics' names. */
async function declare(cluster: Cluster): Promise<string[]> {
  const printed = await command(cluster, 'queue create mails --dry-run --format json')
  const { topics, group, features } = (JSON.parse(printed) as { declare: Declaration }).declare
  const ofQueue = topics.filter(({ usedFor }) => usedFor !== 'history')
  // The shared state of a queue is a log like any other.
  const ofLog = topics
    .filter(({ usedFor }) => usedFor === 'shared state')
    .map((it) => ({ ...it, name: it.name.replace('mails.queue-state', 'orders') }))
  for (const [name, level] of Object.entries(features))
    await command(cluster, `feature upgrade ${name}=${level}`)
  for (const { name, partitions, configs } of [...ofQueue, ...ofLog])
    await command(cluster, `topic create ${name} -p ${partitions} ${pairs(configs, '-c ')}`)
  await command(cluster, `config set group ${group.name} ${pairs(group.configs)}`)
  await command(cluster, 'topic create payments')
  return [...ofQueue, ...ofLog].map(({ name }) => name).concat('payments')
}

/** Returns the user's password. */
async function grant(cluster: Cluster): Promise<string> {
  const password = await command(cluster, 'user create shop --generate')
  for (const flags of [
    '--log orders --role write',
    '--queue mails --role add,work,watch,manage,erase',
    '--consumer --topic payments --group payments',
  ])
    await command(cluster, `acl create --allow User:shop ${flags}`)
  // A broker learns of changes a little after the controller, and in their order.
  await until('the last ACL', async () =>
    expect(await command(cluster, 'acl list --group payments')).toContain('User:shop'),
  )
  return password
}

async function startShop({ users }: Cluster, password: string) {
  const { folder } = await projectWithShop()
  cpSync(join(folder, 'node_modules/highwater/examples/shop'), join(folder, 'shop'), {
    recursive: true,
  })
  writeFileSync(join(folder, 'shop/package.json'), '{ "type": "module" }')
  writeFileSync(join(folder, 'password'), password)
  const shop = new Child(process.execPath, ['shop/main.ts'], {
    cwd: folder,
    env: { PORT: '0', BROKERS: users, PASSWORD_FILE: 'password' },
  })
  onTestFinished(() => shop.kill('SIGKILL'))
  const address = /(?<=Server listening at )[^"]+(?=")/
  await shop.waitForOutput(address, PATIENCE_MS)
  const ask = async (path: string, body?: object): Promise<unknown> => {
    const headers = { 'content-type': 'application/json', connection: 'close' }
    const response = await fetch(`${address.exec(shop.stdout)?.[0]}${path}`, {
      ...(body && { method: 'POST', headers, body: JSON.stringify(body) }),
    })
    const text = await response.text()
    expect(response.status, `${path}: ${text}`).toBe(200)
    return JSON.parse(text)
  }
  return { shop, ask }
}

/** @param erases Apache Kafka cannot remove records from its files */
async function expectShopToWork(cluster: Cluster, { erases }: { erases: boolean }): Promise<void> {
  const declared = await declare(cluster)
  const { shop, ask } = await startShop(cluster, await grant(cluster))

  // Enough for the shop to store snapshots.
  const count = 200
  const order = (index: number) =>
    ask('/orders', {
      id: `order-${index}`,
      email: `buyer-${index}@example.com`,
      item: 'tea',
      quantity: 1,
    })
  for (let first = 0; first < count; first += 20)
    await Promise.all(Array.from({ length: 20 }, (_, index) => order(first + index)))
  await command(cluster, 'produce payments', 'order-0')
  await until('the mails, the payment and the projection', async () => {
    expect(new Set(shop.stdout.match(/"key":"accepted-[^"]+/g)).size).toBe(count)
    expect(await ask('/admin/orders')).toContainEqual(
      expect.objectContaining({ id: 'order-0', isPaid: true }),
    )
    expect(await ask('/admin/sales')).toEqual({ tea: count * 400 })
  })
  await ask('/admin/forget', { email: 'buyer-1@example.com' })
  await until('the cancelled survey', async () => {
    const { queues } = JSON.parse(await command(cluster, 'queue list --format json')) as {
      queues: unknown[]
    }
    expect(queues).toMatchObject([{ waiting: 0, delayed: count - 1, dead: 0 }])
  })
  const [id] = /(?<="key":")accepted-[^"]+/.exec(shop.stdout) ?? []
  expect(await command(cluster, `queue job mails ${id} --format json`)).toMatch(/"state": ?"done"/)
  if (erases) await ask('/admin/erase', {})

  expect((await shop.stop(PATIENCE_MS)).code, shop.lastWords()).toBe(0)
  expect(shop.stdout.match(WARNING)).toBeNull()
  expect(shop.stdout).not.toContain('task.failed')
  expect(shop.stderr).toBe('')
  const listed = await command(cluster, 'topic list --format json')
  expect(new Set(listed.match(/(?<=")(mails|dlq|orders|payments)[\w.-]*/g))).toEqual(
    new Set(declared),
  )
}

test('the shop runs on declared topics with its roles, without a warning', async () => {
  const cluster = await newCluster()
  const node = await startInProcess(cluster.settings, { clusterId: 'MkU3OEVBNTcwNTJENDM2Qk' })
  onTestFinished(() => node.stop())
  await expectShopToWork(cluster, { erases: true })
})

test(
  'so it does on Apache Kafka with the policy of a managed service',
  { tags: 'long' },
  async () => {
    const cluster = await newCluster()
    const node = await startManagedKafka(LENIENT_POLICY, cluster.settings)
    onTestFinished(() => node.kill())
    await expectShopToWork(cluster, { erases: false })
  },
)
