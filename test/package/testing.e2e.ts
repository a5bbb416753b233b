/** `highwater/testing` from the tarball: the README's example under each test runner, the example suites, and the types. */
import { cpSync, existsSync, mkdirSync, readFileSync, symlinkSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { beforeAll, expect, test } from 'vitest'

import { pathWithNode } from '../harness/nodes.ts'
import { projectRoot, runOk } from '../harness/processes.ts'
import { buildConfluent, CONFLUENT } from './confluent.ts'
import { projectWithRunners, VERSIONS } from './installed.ts'
import type { Project } from './project.ts'

interface Runner {
  readonly module: string
  readonly extension: 'mjs' | 'cjs'
  readonly args: readonly string[]
}

const TIMEOUT = '--testTimeout=120000'
const JEST = ['node_modules/jest/bin/jest.js', TIMEOUT, '--cacheDirectory=.jest']
const TAP = ['--test', '--test-reporter=tap']
const NODE_TEST: Runner = { module: 'node:test', extension: 'mjs', args: TAP }
const JEST_REQUIRE: Runner = { module: '@jest/globals', extension: 'cjs', args: JEST }
const RUNNERS: Readonly<Record<string, Runner>> = {
  'node:test': NODE_TEST,
  vitest: {
    module: 'vitest',
    extension: 'mjs',
    args: ['node_modules/vitest/vitest.mjs', 'run', TIMEOUT],
  },
  'jest with require': JEST_REQUIRE,
  'jest with import': {
    module: '@jest/globals',
    extension: 'mjs',
    args: ['--experimental-vm-modules', ...JEST],
  },
}

const README_CLIENT = '@platformatic/kafka'
/** For each client, what its user changes in the README's example. */
const CLIENTS: Readonly<Record<string, (example: string) => string>> = {
  [README_CLIENT]: (example) => example,
  kafkajs: (example) =>
    inKafkajsStyle(example, "{ Kafka } from 'kafkajs'", 'Kafka({ brokers: kafka.addresses })'),
  [CONFLUENT]: (example) =>
    inKafkajsStyle(
      example,
      `confluent from '${CONFLUENT}'`,
      "confluent.KafkaJS.Kafka({ 'bootstrap.servers': kafka.bootstrap })",
    ),
}

function inKafkajsStyle(example: string, imported: string, client: string): string {
  return example
    .replace(/\{ Producer.*/, imported)
    .replace(/new Producer[^]*?\}\)/, `new ${client}.producer()\n  await producer.connect()`)
    .replaceAll("messages: [{ topic: 'orders',", "topic: 'orders', messages: [{")
    .replace('producer.close()', 'producer.disconnect()')
}

let installed: Project

beforeAll(async () => {
  installed = await projectWithRunners()
})

test('highwater/testing: the types for import and require', () => typesWork(installed))

test("highwater/testing: jest's fake timers, the web console and the schema registry", async () => {
  await passes(installed, JEST_REQUIRE, EXTRAS)
})

test('highwater/testing: the example suites', () => examplesPass(installed))

for (const version of VERSIONS) {
  test(`highwater/testing: Node ${version}, node:test, ${README_CLIENT}`, async () => {
    await passes(installed.on(await pathWithNode(version)), NODE_TEST, readmeExample())
  })
}

for (const [client, adapt] of Object.entries(CLIENTS)) {
  const tags = client === README_CLIENT ? [] : ['long']
  for (const [name, runner] of Object.entries(RUNNERS)) {
    test(`highwater/testing: ${name}, ${client}`, { tags }, async () => {
      if (client === CONFLUENT) await linkConfluent(installed)
      await passes(installed, runner, adapt(readmeExample()))
    })
  }
}

async function linkConfluent(project: Project): Promise<void> {
  const built = await buildConfluent(process.versions.node)
  const link = join(project.folder, 'node_modules', CONFLUENT)
  mkdirSync(dirname(link), { recursive: true })
  if (!existsSync(link)) symlinkSync(built, link)
}

function readmeExample(): string {
  const read = (name: string): string => readFileSync(join(projectRoot, name), 'utf8')
  const example = /```js\n([^`]*startCluster[^`]*)```/.exec(read('README.md'))?.[1] ?? 'none'
  expect(read('docs/guides/testing.md'), 'the guide has the same example').toContain(example)
  // test/docs runs it with the default limit for waits, which is short for a busy machine.
  return example.replace('startCluster({', '$& timeoutMs: 60_000,')
}

async function passes(project: Project, runner: Runner, example: string): Promise<void> {
  const { module, extension, args } = runner
  const esm = example.replace("'node:test'", `'${module}'`)
  // @platformatic/kafka has no CommonJS build, so a CommonJS test must load it with import().
  const lazy = esm.replace(
    /^import (.*) from ('@platformatic.*')\n([^]*?^test.*)/m,
    '$3\nconst $1 = await import($2)',
  )
  const flags = extension === 'cjs' && lazy !== esm ? ['--experimental-vm-modules'] : []
  const cjs = lazy.replaceAll(/^import (.*?) from ('.*?')/gm, 'const $1 = require($2)')
  const file = `orders.test.${extension}`
  project.write(file, extension === 'cjs' ? cjs : esm)
  const output = await project.test([...flags, ...args, file])
  expect(output).toMatch(/^# pass 1$|Tests:? +1 passed/m)
}

async function examplesPass(project: Project): Promise<void> {
  const suites = ['leader-death', 'outbox', 'expired-offsets', 'schema-change']
  const fileOf = (name: string): string => `${name}.test.mjs`
  for (const name of [...suites, 'simulation']) {
    const from = join(project.folder, 'node_modules/highwater/examples/testing', `${name}.test.js`)
    cpSync(from, join(project.folder, fileOf(name)))
  }
  const output = await project.test([...TAP, ...[...suites, 'simulation'].map(fileOf)])
  expect(output).toMatch(/^# pass 7$/m)
  // Skipped tests connect to nothing, so the value need not be an address.
  const skipped = await project.test([...TAP, fileOf('outbox')], 'not an address')
  expect(skipped, 'they are skipped on an existing Kafka').toMatch(/^# skipped 2$/m)
}

/** Both depend on how the bundle is split: the timers are saved at import, and the console finds its files by a relative path. */
const EXTRAS = `
import { startCluster } from 'highwater/testing'
test('extras', async () => {
  jest.useFakeTimers()
  const kafka = await startCluster({ brokers: 1, http: true, schemaRegistry: true, timeoutMs: 60_000 })
  await kafka.topic('orders').seed(['tea'])
  jest.useRealTimers()
  const request = { method: 'POST', headers: { 'content-type': 'application/json' } }
  const schemas = { AVRO: '"int"', JSON: '{"type":"object","required":["a"]}', PROTOBUF: 'message A { optional bytes a = 1 [default = "b"]; }' }
  const ids = []
  for (const [schemaType, schema] of Object.entries(schemas)) {
    const url = kafka.schemaRegistryUrl + '/subjects/' + schemaType + '/versions'
    ids.push((await (await fetch(url, { ...request, body: JSON.stringify({ schemaType, schema }) })).json()).id)
  }
  const page = await (await fetch(kafka.broker(1).httpUrl)).text()
  await kafka.close()
  expect(page).toContain('<script')
  expect(ids).toEqual([1, 2, 3])
})
`

const TYPED = `
import { test } from 'node:test'
import { needsFaults, startCluster } from 'highwater/testing'
import { Kafka } from 'kafkajs'
needsFaults(test)('typed', async () => {
  await using kafka = await startCluster({ topics: { orders: { partitions: 2 } } })
  using cut = kafka.cut(kafka.leaderOf('orders'), 'clients')
  new Kafka({ brokers: kafka.addresses, socketFactory: kafka.socketFactory })
  const values: (Buffer | null)[] = await kafka.topic('orders').values({ as: 'buffer' })
  new Kafka({ ...kafka.settingsFor('kafkajs', 'shop'), clientId: 'shop' })
  const found: Buffer | null = (await kafka.topic('orders').waitFor(({ key }) => key?.length, { as: 'buffer' })).value
  await kafka.removeBroker(await kafka.moveLeader('orders', { to: await kafka.addBroker() }))
  await startCluster({ port: 9092, tls: true, acls: [{ user: 'shop', topic: 'orders', allow: ['read'] }] })
  // @ts-expect-error: Kafka has no such error.
  kafka.answer('Produce', {}, 'OOPS')
})
`

async function typesWork(project: Project): Promise<void> {
  const files = ['typed.mts', 'typed.cts']
  for (const file of files) project.write(file, TYPED)
  const flags = '--noEmit --strict --module node16 --target es2022 --types node'.split(' ')
  await runOk(join(projectRoot, 'node_modules/.bin/tsc'), [...flags, ...files], {
    cwd: project.folder,
  })
}
