/**
 * The recipe for the global setup of Vitest and Jest.
 *
 * @module-tag long
 */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'

import { once } from '../../harness/once.ts'
import { projectWithRunners, VERSIONS } from '../installed.ts'
import { PATIENCE_MS, Shop } from './shop.ts'

const JEST = 'jest --globalSetup ./jest-setup.cjs --globalTeardown ./jest-teardown.cjs'
const RUNNERS = [
  { name: 'Vitest', command: 'vitest run' },
  { name: 'Jest', command: `${JEST} --cacheDirectory=.jest` },
]

const VITEST_CONFIG = "export default { test: { globals: true, globalSetup: 'vitest-setup.mjs' } }"
const TEST = `
const { openQueue } = require('highwater/queue')
test('a job runs', async () => {
  const mails = await openQueue('mails', { brokers: process.env.BROKERS.split(',') })
  await mails.add('hello')
  expect(await new Promise((resolve) => mails.work((job) => resolve(job.value)))).toBe('hello')
  await mails.close()
}, ${PATIENCE_MS})`

const project = once(projectWithRunners)

for (const { name, command } of RUNNERS) {
  test.each(VERSIONS)(`the global setup of ${name} runs a node, on Node %s`, async (version) => {
    const shop = await Shop.in((await project()).folder, version)
    for (const file of ['vitest-setup.mjs', 'jest-setup.cjs', 'jest-teardown.cjs']) shop.save(file)
    shop.save('vitest.config.mjs', VITEST_CONFIG)
    shop.save('mails.test.cjs', TEST)
    expect(await shop.run(`${command} 2>&1`)).toMatch(/Tests:? +1 passed/)
    expect(existsSync(join(shop.folder, 'test-data/.kafka_cleanshutdown'))).toBe(true)
  })
}
