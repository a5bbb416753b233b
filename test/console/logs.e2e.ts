/** The pages of the replicated logs. */
import assert from 'node:assert/strict'
import { openStateMachine } from '../../src/replicated/package/index.ts'
import { soon } from './browser.ts'
import { securedTest as test } from './sites.fixture.ts'

const ITEM = '<b>teapot</b>'

test('a stopped state machine is found from the overview, with its cause and change, until it runs again', async ({
  secured,
  site,
  admin,
}) => {
  const options = {
    brokers: site.cluster.bootstrap,
    initial: () => ({ sold: 0 }),
    apply(state: { sold: number }, { item }: { item: string }) {
      if (item === ITEM) throw new Error(`${item} has no price`)
      state.sold += 1
    },
    onEvent() {},
  }
  const shop = await openStateMachine('shop', options)
  await shop.openReader('mailer')
  for (let count = 0; count < 25; count++) {
    if (count === 10) await shop.snapshot()
    await shop.commit({ item: `cup ${count}` })
  }
  await shop.snapshot()
  await assert.rejects(shop.commit({ item: ITEM }))
  await shop.close()

  await admin.go('overview')
  await admin.sees('A state machine has stopped.')
  // The doctor's answer also goes to visitors who may see no messages.
  await admin.use('Check groups and records too')
  await admin.sees('with FAILED: see the page Logs')
  await admin.use('See why', 'link')
  await admin.sees('The state machine of shop has stopped at offset 25.')
  await admin.sees(`${ITEM} has no price`)
  await admin.sees("The reader 'mailer' holds back 10 changes")
  assert.deepEqual(await admin.cells('Named readers'), [['mailer', '0', '26']])
  assert.deepEqual((await admin.cells('Changes'))[0]?.slice(0, 2), ['25', 'stopped here'])
  await admin.assertAccessible()
  await admin.use('25')
  await admin.page.getByRole('dialog').getByText(`"item": "${ITEM}"`).waitFor()
  await admin.press('Escape')
  await admin.use('Older')
  await admin.sees('"cup 0"')

  const clerk = await secured.addUser('clerk', ['DESCRIBE TOPIC shop', 'DESCRIBE TOPIC shop.meta'])
  await clerk.go('logs')
  await clerk.sees('TOPIC_AUTHORIZATION_FAILED')
  const reader = await secured.addUser('auditor', ['READ TOPIC shop', 'READ TOPIC shop.meta'])
  await reader.go('log?log=shop')
  await reader.sees('has no price')

  await admin.jump('l', 'Logs')
  await admin.sees('stopped at 25')
  await admin.assertAccessible()
  await (await openStateMachine('shop', { ...options, skip: [25] })).close()
  await soon(async () => assert.equal((await admin.cells('Logs'))[0]?.[1], 'ok'))
})
