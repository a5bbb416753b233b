/**
 * `examples/shop` from the tarball. At the depth `long` it lives ten whole lives. `SHOP_EVENTS` names
 * the events of a single life in their place, such as `move,grow,old-disk`.
 */
import { expect, onTestFinished, test } from 'vitest'

import { firstSeed, isLong, seeds } from '../../harness/depth.ts'
import { Child, projectRoot, runOk, temporaryFolder } from '../../harness/processes.ts'
import { PATIENCE_MS } from '../deployment.ts'
import { until } from './buyers.ts'
import { eventsOf, live } from './life.ts'
import { projectWithShop, Site } from './site.ts'

const SHORT_LIFE = ['move', 'grow', 'restore-one']
const chosen = process.env['SHOP_EVENTS']?.split(',')

test.for(chosen ? [firstSeed] : seeds(1, 1, 10))(
  'the life of seed %i keeps every order and mail, and a planted loss is noticed',
  async (seed) => {
    const events = chosen ?? (isLong ? eventsOf(seed) : SHORT_LIFE)
    await live(seed, events, (warning) => expect.soft(warning).toBe(''))
  },
)

/** The last change of a shop that has died before it could add the mails. */
const LAST_ORDER = `
import { openOrders } from './orders.ts'
const orders = await openOrders('data-shop/orders', () => {})
for (const id of ['late', 'late', 'open'])
  await orders.commit({ type: 'place', id, email: 'a@example.com', item: 'tea', quantity: 1, cents: 400 })
await orders.close()`

test.for([1, 2])(
  'the shop takes over what the shop of 0.4 has stored in version %i',
  { tags: 'long' },
  async (version) => {
    const site = await Site.create()
    onTestFinished(() => site.close())
    await runOk('git', ['archive', '--output', site.path('old.tar'), '31dded0b:examples/shop'])
    await site.shell('mkdir old; tar -xf old.tar -C old; cp release-1/package.json old')
    const buy = (id: string, quantity: number) =>
      site.ask('/orders', { id, email: 'a@example.com', item: 'tea', quantity })
    await site.deploy('old')
    if (version === 2) await site.ask('/admin/upgrade', {})
    await Promise.all([buy('open', 1), buy('paid', 2), buy('large', 9)])
    await site.shell('highwater produce payments --data data-shop/node', 'paid')
    const expectPaid = async () =>
      expect(await site.ask('/admin/orders')).toContainEqual(
        expect.objectContaining({ id: 'paid', isPaid: true }),
      )
    await until('the payment', expectPaid)
    await site.stopShop()
    await site.shell('cat > old/last.ts; node old/last.ts', LAST_ORDER)

    await site.deploy('release-1')
    await expectPaid()
    expect(await buy('large', 9)).toMatchObject({ result: 'refused', isRepeat: true })
    await until('the mails', () => {
      const late = site.deliveredMails().filter((mail) => mail.startsWith('late '))
      expect(late.sort()).toEqual(['late accepted', 'late survey'])
    })
    const expectSales = async () => expect(await site.ask('/admin/sales')).toEqual({ tea: 1600 })
    await until('the old projection', expectSales)
    await site.stopShop()
    await site.shell('rm data-shop/sales.db*')
    await site.deploy()
    await until('a new projection', expectSales)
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
