/** Each entry point that waits for anything, from the tarball, under each runner's default fake timers. */
import { beforeAll, expect, test } from 'vitest'

import { projectWithRunners } from './installed.ts'
import type { Project } from './project.ts'

const LOAD = `
  const [assert, fs, embedded, backups, replicated, queues, nodes, testing] = await Promise.all([
    'node:assert', 'node:fs', 'highwater/log', 'highwater/log/backup', 'highwater/log/replicated',
    'highwater/queue', 'highwater/node', 'highwater/testing',
  ].map(load))`

const USE = `
  const root = fs.mkdtempSync(process.cwd() + '/data-')
  const rules = { version: 1, initial: () => ({ sold: 0 }), apply: (state) => ++state.sold }
  async function sell({ openStateMachine }, name, options) {
    const shop = await openStateMachine(name, { ...rules, ...options })
    const report = await openStateMachine(name, { ...rules, ...options, readOnly: true })
    const seen = report.waitFor(({ sold }) => sold === 2)
    await shop.commit(1)
    await shop.snapshot()
    await shop.commit(2)
    await seen
    await report.close()
    return shop
  }
  async function pay({ openStore }, name, options) {
    let bank
    const told = new Promise((done) => (bank = done))
    const wallet = await openStore(name, { ...options, tables: ['accounts'], subscribers: { bank } })
    await wallet.transact((tx) => {
      tx.set('accounts', 'ada', 40)
    })
    assert.equal((await told).writes[0].value, 40)
    await wallet.close()
  }
  async function useCluster(forLog, forQueue) {
    await pay(replicated, 'wallet', forLog)
    await (await sell(replicated, 'shop', forLog)).close()
    const mails = await queues.openQueue('mails', forQueue)
    await mails.add('tea')
    assert.equal(await new Promise((done) => mails.work((job) => done(job.value))), 'tea')
    await mails.close()
  }

  await pay(embedded, root + '/wallet')
  const shop = await sell(embedded, root + '/shop')
  await shop.erase()
  const url = 'file://' + fs.mkdtempSync(root + '/store')
  await (await backups.startBackup(shop.log, { url })).close()
  await shop.close()
  assert.equal((await backups.restoreLog(root + '/copy', { url })).end, 2)

  const kafka = await testing.startCluster({ brokers: 1 })
  await useCluster(kafka.settingsFor('log'), kafka.settingsFor('queue'))
  await kafka.close()

  const { value } = await testing.simulate({ seed: 1, brokers: 1 }, async ({ kafka }) => {
    await kafka.topic('orders').seed(['tea'])
    return kafka.topic('orders').values()
  })
  assert.equal(value.join(), 'tea')

  const node = await nodes.startNode({ data: root + '/node', shared: true })
  await useCluster({ brokers: node.addresses }, { brokers: node.addresses })
  await node.close()
  console.log('it works')`

const RUNNERS = {
  jest: {
    file: 'fakes.test.cjs',
    head: 'const load = (name) => require(name)',
    fake: 'jest.useFakeTimers()',
    args: ['node_modules/jest/bin/jest.js', '--cacheDirectory=.jest', '--testTimeout=90000'],
  },
  vitest: {
    file: 'fakes.test.mjs',
    head: `import { test, vi } from 'vitest'\nconst load = (name) => import(name)`,
    fake: 'vi.useFakeTimers()',
    args: [
      'node_modules/vitest/vitest.mjs',
      'run',
      '--disableConsoleIntercept=true',
      '--testTimeout=90000',
    ],
  },
  'node:test': {
    file: 'fakes.mjs',
    head: `import { mock, test } from 'node:test'\nconst load = (name) => import(name)`,
    fake: 'mock.timers.enable()',
    args: [],
  },
}

let project: Project

beforeAll(async () => {
  project = await projectWithRunners()
})

for (const [name, { file, head, fake, args }] of Object.entries(RUNNERS)) {
  for (const [when, steps] of Object.entries({ before: [fake, LOAD], after: [LOAD, fake] })) {
    // Jest fakes the most.
    const tags = name === 'jest' && when === 'before' ? 'ci' : 'long'
    test(
      `the libraries work if ${name} fakes the timers ${when} the import`,
      { tags },
      async () => {
        project.write(file, `${head}\ntest('fakes', async () => { ${steps.join('\n')}${USE} })`)
        expect(await project.test([...args, file])).toContain('it works')
      },
    )
  }
}
