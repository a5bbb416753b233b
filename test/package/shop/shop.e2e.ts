/**
 * `examples/shop` from the tarball. At the depth `long` it lives ten whole lives. `SHOP_EVENTS` names
 * the events of a single life in their place, such as `move,grow,old-disk`.
 */
import { expect, onTestFinished, test } from 'vitest'

import { firstSeed, isLong, seeds } from '../../harness/depth.ts'
import { Child, projectRoot, temporaryFolder } from '../../harness/processes.ts'
import { eventsOf, live } from './life.ts'
import { PATIENCE_MS, projectWithShop } from './site.ts'

const SHORT_LIFE = ['move', 'grow', 'restore-one']
const chosen = process.env['SHOP_EVENTS']?.split(',')

test.for(chosen ? [firstSeed] : seeds(1, 1, 10))(
  'the life of seed %i keeps every order and mail, and a planted loss is noticed',
  async (seed) => {
    const events = chosen ?? (isLong ? eventsOf(seed) : SHORT_LIFE)
    await live(seed, events, (warning) => expect.soft(warning).toBe(''))
  },
)

async function expectToServe(script: string, cwd: string): Promise<void> {
  const env = { PORT: '0', DATA_DIR: temporaryFolder('shop') }
  const shop = new Child(process.execPath, [script, 'shop'], { cwd, env })
  onTestFinished(() => shop.kill('SIGKILL'))
  await shop.waitForOutput(/Server listening/, PATIENCE_MS)
  expect((await shop.stop(PATIENCE_MS)).code, shop.lastWords()).toBe(0)
}

test('in a project, one command copies the shop and runs it, and its own tests pass', async () => {
  const project = await projectWithShop()
  await expectToServe('node_modules/highwater/examples/run.js', project.folder)
  expect(await project.test(['--test', 'shop-example/shop.test.ts'])).toContain('pass 4')
})

test('in a clone, one command runs the shop', { tags: 'long' }, () =>
  expectToServe('examples/run.js', projectRoot),
)
