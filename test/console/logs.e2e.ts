/** The pages of the replicated logs. */
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { onTestFinished } from 'vitest'
import { openStateMachine, openStore } from '#libraries/replicated-log/package'
import type { Outbox } from '#libraries/store'
import { highwater } from '../harness/cli.ts'
import { temporaryFolder } from '../harness/processes.ts'
import { soon } from './browser.ts'
import { securedTest as test } from './sites.fixture.ts'

const ITEM = '<b>teapot</b>'

function exportAs(user: string, port: number) {
  const file = join(temporaryFolder('store-user'), 'client.properties')
  const login = `ScramLoginModule required username="${user}" password="password of ${user}";`
  const settings = ['security.protocol=SASL_PLAINTEXT', 'sasl.mechanism=SCRAM-SHA-256']
  writeFileSync(file, [...settings, `sasl.jaas.config=${login}`].join('\n'))
  return highwater([
    'store',
    'export',
    'inbox',
    '-b',
    `127.0.0.1:${port}`,
    '--command-config',
    file,
  ])
}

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

test("a store's page has its fill level, tables, outboxes and transactions, and finds rows, which stay text", async ({
  secured,
  site,
  admin,
}) => {
  const key = '<img src=x onerror=alert(1)>\u202e\n東京'
  const store = await openStore<{ notes: unknown; users: unknown; mails: Outbox<string> }>(
    'inbox',
    {
      brokers: site.cluster.bootstrap,
      tables: ['notes', 'users'],
      outboxes: { mails: {} },
      sizeBytesMax: 6_000,
      onEvent() {},
    },
  )
  onTestFinished(() => store.close())
  await store.transact((tx) => {
    for (let index = 0; index < 60; index++) tx.set('users', `user-${index}`, index)
    tx.set('notes', key, `${ITEM}\u009b`)
  })
  const id = await store.transact((tx) => tx.send('mails', 'hello'))

  await admin.go('log?log=inbox')
  await admin.sees('Store inbox has 61 rows in 2 tables.')
  await admin.sees('78 %')
  assert.deepEqual((await admin.cells('Tables'))[1], ['users', '60', '4.3 KiB'])
  assert.deepEqual((await admin.cells('What waits'))[0]?.slice(0, 2), ['outbox mails', '1'])
  const sent = `send mails ${id} "hello"`
  assert.equal((await admin.cells('Transactions'))[0]?.[2], sent)
  assert.ok((await site.cli('log', 'describe', 'inbox')).includes(`Z  ${sent}\n`))
  await admin.sees('50 of 62 shown')
  await admin.assertAccessible()

  await admin.type('Key contains', '東京')
  const shownKey = String.raw`"<img src=x onerror=alert(1)>\u202e\n東京"`
  const row = [shownKey, 'notes', String.raw`"${ITEM}\u009b"`, '17 B']
  await soon(async () => assert.deepEqual(await admin.cells('Rows'), [row]))
  await admin.use(shownKey)
  await admin.page.getByRole('dialog').getByText(ITEM).waitFor()
  await admin.press('Escape')
  await admin.page.getByLabel('Key contains').fill('')
  await admin.choose('Table', 'mails')
  await soon(async () => assert.equal((await admin.cells('Rows'))[0]?.[0], id))

  await store.transact((tx) => tx.set('notes', 'long', 'x'.repeat(500)))
  await admin.use('Read again')
  await admin.sees(/It is 8\d % full/)
  await admin.jump('l', 'Logs')
  await admin.sees(/^8\d % full/)
  await admin.jump('t', 'Topics')
  await admin.sees('store inbox')

  const clerk = await secured.addUser('porter', ['DESCRIBE TOPIC inbox', 'READ TOPIC inbox.meta'])
  await clerk.go('log?log=inbox')
  await clerk.sees('TOPIC_AUTHORIZATION_FAILED')
  assert.doesNotMatch(await clerk.page.innerText('body'), /user-1|notes/)
  const reader = await secured.addUser('viewer', ['READ TOPIC inbox', 'READ TOPIC inbox.meta'])
  await reader.go('log?log=inbox&q=user-59')
  await reader.sees('Store inbox has 62 rows')

  // The same users get the same from the command line.
  const refused = await exportAs('porter', secured.saslPort)
  assert.deepEqual([refused.code, refused.stdout], [1, ''])
  assert.match(refused.stderr, /TOPIC_AUTHORIZATION_FAILED/)
  assert.match((await exportAs('viewer', secured.saslPort)).stdout, /"user-59"/)
})
