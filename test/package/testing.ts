/** `highwater/testing` from the tarball: the README's example under each test runner, the example suites, and the types. */
import { cpSync, mkdirSync, readFileSync, symlinkSync } from 'node:fs'
import { dirname, join } from 'node:path'

import manifest from '../../package.json' with { type: 'json' }
import { expect } from '../clients/records.ts'
import { installNode, NODES, userPath } from '../harness/nodes.ts'
import { projectRoot, runOk } from '../harness/processes.ts'
import type { Suite } from '../harness/suite.ts'
import { checkClusterJobs } from './cluster-jobs.ts'
import { buildConfluent, CONFLUENT } from './confluent.ts'
import type { Project } from './project.ts'

/** Vitest and @platformatic/kafka need later releases than the oldest that Highwater supports. */
const LONG_FORM_NODES = ['22.24.0', '24.21.0']
const JEST_VERSION = '30.5.2'
const SINON_VERSION = '22.1.0'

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

/** For each client, what its user changes in the README's example. */
const CLIENTS: Readonly<Record<string, (example: string) => string>> = {
  kafkajs: (example) => example,
  '@platformatic/kafka': (example) =>
    example
      .replace(
        "{ Kafka } from 'kafkajs'",
        "{ Producer, stringSerializers } from '@platformatic/kafka'",
      )
      .replace(
        /new Kafka.*/,
        "new Producer({ clientId: 'shop', bootstrapBrokers: kafka.addresses, serializers: stringSerializers })",
      )
      .replaceAll("topic: 'orders', messages: [{", "messages: [{ topic: 'orders',")
      .replace('await producer.connect()', '')
      .replace('producer.disconnect()', 'producer.close()'),
  [CONFLUENT]: (example) =>
    example
      .replace("{ Kafka } from 'kafkajs'", `confluent from '${CONFLUENT}'`)
      .replace(
        /new Kafka\(.*?\)/,
        "new confluent.KafkaJS.Kafka({ 'bootstrap.servers': kafka.bootstrap })",
      ),
}

/** The short form, for CI, tries all runners only with kafkajs and on one Node. */
export async function checkTesting(
  suite: Suite,
  installed: Project,
  isLong: boolean,
): Promise<void> {
  const project = installed.on(userPath(dirname(process.execPath)))
  const check = (what: string, body: () => Promise<void>): Promise<boolean> =>
    suite.check(`highwater/testing: ${what}`, body, 300_000)
  const names = ['kafkajs', 'vitest', '@types/node', '@platformatic/kafka'] as const
  await project.add(
    `jest@${JEST_VERSION}`,
    `sinon@${SINON_VERSION}`,
    ...names.map((name) => `${name}@${manifest.devDependencies[name]}`),
  )

  await check('the types for import and require', () => typesWork(project))
  await check("jest's fake timers, and the web console", () =>
    passes(project, JEST_REQUIRE, EXTRAS),
  )
  await checkClusterJobs(check, project)
  await check('the example suites', () => examplesPass(project))
  for (const version of Object.values(NODES)) {
    const on = project.on(userPath(await installNode(version)))
    await check(`Node ${version}, node:test, kafkajs`, () => passes(on, NODE_TEST, readmeExample()))
  }
  if (isLong) await linkConfluent(project)
  for (const version of isLong ? LONG_FORM_NODES : [process.versions.node]) {
    const on = isLong ? project.on(userPath(await installNode(version))) : project
    for (const [client, adapt] of Object.entries(CLIENTS).slice(0, isLong ? Infinity : 1)) {
      for (const [name, runner] of Object.entries(RUNNERS)) {
        await check(`Node ${version}, ${name}, ${client}`, () =>
          passes(on, runner, adapt(readmeExample())),
        )
      }
    }
  }
}

async function linkConfluent(project: Project): Promise<void> {
  let built = ''
  for (const version of LONG_FORM_NODES) built = await buildConfluent(version)
  const link = join(project.folder, 'node_modules', CONFLUENT)
  mkdirSync(dirname(link))
  symlinkSync(built, link)
}

function readmeExample(): string {
  const read = (name: string): string => readFileSync(join(projectRoot, name), 'utf8')
  const example = /```js\n([^`]*startCluster[^`]*)```/.exec(read('README.md'))?.[1] ?? 'none'
  expect(
    'docs/guides/testing.md has the same example',
    read('docs/guides/testing.md').includes(example),
    example,
  )
  return example
}

async function passes(project: Project, runner: Runner, example: string): Promise<void> {
  const { module, extension, args } = runner
  const esm = example.replace("'node:test'", `'${module}'`)
  // @platformatic/kafka has no CommonJS build, so a CommonJS test must load it with import().
  const lazy = esm.replace(
    /^import (.*) from ('@platformatic.*')\n+(test.*)/m,
    '$3\nconst $1 = await import($2)',
  )
  const flags = extension === 'cjs' && lazy !== esm ? ['--experimental-vm-modules'] : []
  const cjs = lazy.replaceAll(/^import (.*?) from ('.*?')/gm, 'const $1 = require($2)')
  const file = `orders.test.${extension}`
  project.write(file, extension === 'cjs' ? cjs : esm)
  const output = await project.test([...flags, ...args, file])
  expect('one test passed', /^# pass 1$|Tests:? +1 passed/m.test(output), output)
}

async function examplesPass(project: Project): Promise<void> {
  const suites = ['leader-death', 'outbox', 'expired-offsets']
  const fileOf = (name: string): string => `${name}.test.mjs`
  for (const name of [...suites, 'simulation']) {
    const from = join(project.folder, 'node_modules/highwater/examples/testing', `${name}.test.js`)
    cpSync(from, join(project.folder, fileOf(name)))
  }
  const output = await project.test([...TAP, ...[...suites, 'simulation'].map(fileOf)])
  expect('six tests passed', /^# pass 6$/m.test(output), output)
  // Skipped tests connect to nothing, so the value need not be an address.
  const skipped = await project.test([...TAP, fileOf('outbox')], 'not an address')
  expect('they are skipped on an existing Kafka', /^# skipped 2$/m.test(skipped), skipped)
}

/** Both depend on how the bundle is split: the timers are saved at import, and the console finds its files by a relative path. */
const EXTRAS = `
import { startCluster } from 'highwater/testing'
test('extras', async () => {
  jest.useFakeTimers()
  const kafka = await startCluster({ brokers: 1, http: true, timeoutMs: 60_000 })
  await kafka.topic('orders').seed(['tea'])
  jest.useRealTimers()
  const page = await (await fetch(kafka.broker(1).httpUrl)).text()
  await kafka.close()
  expect(page).toContain('<script')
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
