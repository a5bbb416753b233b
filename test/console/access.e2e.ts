/** Users, ACLs, quotas and transactions, and what each page shows to a user with few permissions. */
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Kafka } from 'kafkajs'
import type { KafkaConfig } from 'kafkajs'
import type { Locator } from 'playwright-core'
import { listQuotas } from '#client/quotas'
import { highwater } from '../harness/cli.ts'
import { temporaryFolder } from '../harness/processes.ts'
import { ManualProducer } from '../harness/transactions.ts'
import { soon } from './browser.ts'
import type { Tab } from './browser.ts'
import { exported, showsKeys } from './messages.ts'
import { withClient } from './site.ts'
import { securedTest as test } from './sites.fixture.ts'

const dialogOf = (tab: Tab): Locator => tab.page.getByRole('dialog')

/** Presses a button above the table, or one in the row that has this text. */
async function open(tab: Tab, name: string, row?: string): Promise<void> {
  const place = row ? tab.page.getByRole('row').filter({ hasText: row }) : tab.page
  await place.getByRole('button', { name, exact: true }).click()
}

async function fill(tab: Tab, fields: Record<string, string>): Promise<void> {
  for (const [label, text] of Object.entries(fields)) {
    const field = dialogOf(tab).getByLabel(label, { exact: true })
    if (await field.evaluate((it) => it.tagName === 'SELECT')) await field.selectOption(text)
    else await field.fill(text)
  }
}

/** Waits for the preview, confirms, waits for the outcome, and closes. Returns the texts to copy. */
async function confirm(tab: Tab, preview: string, outcome: string): Promise<string[]> {
  await tab.sees(preview)
  await dialogOf(tab).locator('form button').click()
  await tab.sees(outcome)
  const texts = await dialogOf(tab).locator('pre').allTextContents()
  if (texts.length > 0) {
    await tab.page.context().grantPermissions(['clipboard-read', 'clipboard-write'])
    await open(tab, 'Copy: Password')
    await tab.sees('Copied.')
    assert.equal(await tab.page.evaluate('navigator.clipboard.readText()'), texts[0])
  }
  await dialogOf(tab).getByRole('button', { name: 'Close' }).click()
  return texts
}

/** Runs the command line with nothing but these client settings. */
async function withSettings(settings: string, line: string, stdin = ''): Promise<string> {
  const file = join(temporaryFolder('service'), 'client.properties')
  writeFileSync(file, settings)
  const args = [...line.split(' '), '--command-config', file]
  const { code, stderr } = await highwater(args, { stdin })
  return `${code} ${stderr}`
}

test('permissions: each tab acts as its own user', async ({ admin, guest }) => {
  await admin.go('topics')
  await admin.sees('You are User:admin')
  await admin.sees('secret-payroll')
  await guest.go('topics')
  await guest.sees('You are User:guest')
  await guest.sees('orders')
  assert.doesNotMatch(await guest.page.innerText('body'), /secret/)
})

test('formats: an internal topic is decoded only for those who may read it', async ({
  admin,
  guest,
}) => {
  await admin.go('messages?topic=__consumer_offsets&q=%22secret-audit%22')
  await soon(async () => {
    const [row = []] = await admin.cells('Messages')
    assert.match(`${row[3]} ${row[4]}`, /"secret-audit".*"secret-payroll".* \{"offset":1,/)
  })
  await guest.go('messages?topic=__consumer_offsets')
  await guest.sees('There is no topic __consumer_offsets that you may see')
  assert.doesNotMatch(await guest.page.innerText('body'), /secret/)
})

test('search: a user finds and exports only what he may read', async ({ secured, guest }) => {
  await guest.go('messages?topic=orders&field=id=9007199254740993')
  await showsKeys(guest, ['order-7'])
  assert.match(await exported(guest, 'Export 1 record'), /^\{"topic":"orders".*zebra.*\}\n$/)

  const viewer = await secured.addUser('search-viewer', ['DESCRIBE TOPIC secret-payroll'])
  await viewer.go('messages?topic=secret-payroll&q=a')
  await viewer.sees('TOPIC_AUTHORIZATION_FAILED')
  assert.deepEqual(await viewer.cells('Messages'), [])
  const answer = await viewer.page.evaluate<string>(`fetch('console/messages/lines', {
      method: 'POST',
      headers: { 'Content-Type': 'application/json' },
      body: '{"topic":"secret-payroll","partition":0,"offsets":[0]}',
    }).then((it) => it.text())`)
  assert.match(answer, /^\{"error":.*TOPIC_AUTHORIZATION_FAILED/)
})

test('access: a new service gets a user and its permissions, and the password shows once', async ({
  site,
  admin,
}) => {
  await site.create('mail.sent')
  const sent: string[] = []
  admin.page.on('request', (it) => {
    sent.push(it.url() + (it.url().includes('/change/') ? '' : it.postData()))
  })
  await admin.go('users')
  await Promise.all([admin.page.waitForResponse('**/planAccess'), open(admin, 'Create a user')])
  await admin.assertAccessible()
  assert.doesNotMatch(await dialogOf(admin).innerText(), /Cannot/)
  await fill(admin, { 'Reads topics': 'orders' })
  await admin.sees('wanted the name of a user')
  await fill(admin, { Name: 'mailer', 'Writes to topics': 'mail.*', 'Reads topics': 'orders' })
  await admin.sees("ALLOW User:mailer to READ group 'mailer'")
  await admin.assertAccessible()
  const [password = '', java = '', librdkafka, ...others] = await confirm(
    admin,
    "WRITE, CREATE, DESCRIBE every topic that starts with 'mail.'",
    'it cannot be shown again',
  )
  assert.match(password, /^[\w-]{32}$/)
  assert.ok(librdkafka?.includes(`sasl.password=${password}\n`))
  assert.match(await withSettings(java, 'produce mail.sent', 'a\n'), /^0/)
  assert.match(java, /^# In a consumer, set group.id to "mailer"/)
  const config = JSON.parse(others.at(-1) ?? '') as KafkaConfig
  const kafkajs = new Kafka({ ...config, connectionTimeout: 60_000 }).admin()
  await kafkajs.connect()
  const topics = await kafkajs.listTopics()
  await kafkajs.disconnect()
  assert.ok(topics.includes('orders'))
  await admin.sees('6 ACLs')

  const typed = 'a "typed" \\ pässword'
  await open(admin, 'New password', 'mailer')
  await fill(admin, { Password: typed })
  const [, renewed = ''] = await confirm(admin, 'Would replace', 'Changed the password')
  assert.match(await withSettings(renewed, 'produce orders', 'a\n'), /^1.*TOPIC_AUTHORIZATION/)

  const kept = await admin.page.evaluate<string>(
    'JSON.stringify([document.body.innerHTML, location.href, localStorage, sessionStorage])',
  )
  const { stdout, stderr } = site.cluster.node(1).child
  assert.match(stderr, /Created user 'mailer'/)
  for (const text of [kept, sent.join(), stdout, stderr])
    assert.ok(!text.includes(password) && !text.includes('typed'))
})

test(
  'access: quotas are set in sizes, and a deleted user leaves them and its ACLs',
  { tags: 'long' },
  async ({ secured, admin }) => {
    await secured.addUser('leaver', [])
    const quotas = () =>
      withClient(secured.site.cluster.node(1).port, (client) => listQuotas(client, [], false))
    await admin.go('quotas')
    await open(admin, 'Set a quota')
    await fill(admin, { User: 'leaver', Limit: 'much' })
    await admin.sees("found 'much', wanted bytes per second")
    await fill(admin, { Limit: '1.5 MiB' })
    await admin.sees('Would set')
    assert.deepEqual(await quotas(), [])
    await confirm(admin, 'Would set', "Set producer_byte_rate=1572864 for user 'leaver'")
    await admin.sees('1.5 MiB/s')
    await admin.assertAccessible()

    await admin.go('users?q=leaver')
    await open(admin, 'Delete', 'leaver')
    await admin.sees('This ACL remains: ALLOW User:leaver to DESCRIBE the cluster')
    await confirm(admin, 'This quota remains: producer_byte_rate=1572864', "Deleted user 'leaver'")
    await admin.sees('0 users found')

    await admin.go('quotas?q=leaver')
    await open(admin, 'Remove', 'leaver')
    await admin.sees('Would remove')
    assert.equal((await quotas()).length, 1)
    await confirm(admin, 'Would remove', 'Removed producer_byte_rate')
    await admin.sees('0 quotas found')
  },
)

test(
  'access: ACLs are added by role, filtered and removed, with a warning of a lock-out',
  { tags: 'long' },
  async ({ secured }) => {
    const tab = await secured.addUser('keeper', ['ALTER CLUSTER kafka-cluster'])
    await tab.go('acls?q=logs.web')
    await open(tab, 'Add ACLs')
    await fill(tab, { Principal: 'reader', 'Role or operations': 'consumer', Name: 'logs.*' })
    await tab.sees('which can never match')
    await fill(tab, { Name: 'logs.', Pattern: 'PREFIXED' })
    await confirm(tab, 'Would add', 'Added: ALLOW User:reader')
    const rows = async () => (await tab.cells('ACLs')).map((row) => row.slice(0, 6).join(' '))
    await soon(async () =>
      assert.deepEqual(await rows(), ['User:reader ALLOW READ, DESCRIBE TOPIC logs. PREFIXED']),
    )
    await tab.assertAccessible()
    await open(tab, 'Remove', 'reader')
    await fill(tab, { 'Role or operations': 'read' })
    await confirm(tab, 'to READ every topic', 'Removed: ALLOW User:reader to READ every')
    await soon(async () =>
      assert.deepEqual(await rows(), ['User:reader ALLOW DESCRIBE TOPIC logs. PREFIXED']),
    )

    await tab.go('acls?principal=keeper')
    await open(tab, 'Remove', 'keeper')
    await tab.sees('You lock yourself out')
    await tab.go('users')
    await open(tab, 'Delete', 'keeper')
    await tab.sees('You are logged in as this user')
  },
)

test('access: a user with few permissions is refused with the cause', async ({ admin, guest }) => {
  await guest.go('users')
  await open(guest, 'Create a user')
  await fill(guest, { Name: 'intruder', 'Reads topics': '*' })
  await confirm(guest, 'every topic', 'You need ALTER on the cluster')
  await open(guest, 'New password', 'admin')
  assert.deepEqual(await confirm(guest, 'Would replace', 'You need ALTER on the cluster'), [])
  // These dialogs wait for no input, so they show a refusal at once.
  for (const button of ['Delete', 'New password']) {
    await guest.go('users')
    const refusal = { status: 400, json: { error: 'The user is gone' } }
    await guest.page.route('**/planAccess', (it) => it.fulfill(refusal), { times: 1 })
    await open(guest, button, 'admin')
    await guest.sees('The user is gone')
  }
  await guest.go('quotas')
  await guest.sees('You need DESCRIBE_CONFIGS on the cluster')
  await admin.go('acls?principal=intruder')
  await admin.sees('0 rules found')
})

test('access: open and hanging transactions come first, and are aborted', async ({
  secured,
  site,
  admin,
  guest,
}) => {
  await site.create('ledger')
  await withClient(site.cluster.node(1).port, async (client) => {
    await ManualProducer.start(client, 'ledger-at-rest', 'ledger')
    const stuck = await ManualProducer.start(client, 'ledger-stuck', 'ledger')
    await stuck.sendUnannounced('k:a')
    const running = await ManualProducer.start(client, 'ledger-writer', 'ledger')
    await running.send('k:b')
    await admin.go('transactions?search=ledger')
    await admin.sees('1 hanging transaction.')
    const [first] = await admin.cells('Transactions')
    assert.match(first?.join() ?? '', /^ledger-writer,Ongoing,[\d: -]+,15 min,\d+,ledger-0,Abort$/)
    await admin.assertAccessible()
    await guest.go('transactions')
    await guest.sees('0 open transactions')
    assert.doesNotMatch(await guest.page.innerText('main'), /ledger/)
    // Whoever sees no ids cannot tell the running transaction from the hanging one.
    const reader = await secured.addUser('bookkeeper', ['READ TOPIC ledger'])
    await reader.go('transactions')
    await reader.sees('Cannot tell whether the transaction in ledger-0 at offset 1 hangs')
    assert.doesNotMatch(await reader.page.innerText('main'), /ledger-[a-z]|Hangs in/)

    await open(admin, 'Abort', 'ledger-stuck')
    await confirm(admin, 'from offset 0 on', 'Aborted the transaction of producer')
    // The dialog is about one transaction, and spares the next one of its producer.
    await open(admin, 'Abort', 'ledger-writer')
    await admin.sees('would be fenced')
    await running.end('commit')
    await running.send('k:c')
    await confirm(admin, 'would be fenced', 'the producer has begun another')
    await admin.page.reload()
    await open(admin, 'Abort', 'ledger-writer')
    await confirm(admin, 'would be fenced', "Aborted the transaction of 'ledger-writer'")
    await assert.rejects(running.end('commit'), /PRODUCER_FENCED/)
    await admin.sees('0 open transactions found')
  })
})

test('node: a user with few permissions gets only his topics and groups', async ({
  site,
  admin,
  guest,
}) => {
  await admin.go('node?node=1')
  await admin.sees('secret-payroll')
  await guest.go('node?node=1')
  await guest.sees('Node 1 has 3 replicas and leads 3.')
  assert.equal((await guest.cells('Log directories'))[0]?.[2], '3')
  assert.doesNotMatch(await guest.page.innerText('body'), /secret/)

  const get = (user: string, path: string): Promise<Response> =>
    fetch(`${site.origin()}/console/node/${path}`, {
      headers: { Authorization: `Basic ${btoa(`${user}:password of ${user}`)}` },
    })
  const text = async (user: string, path: string) => (await get(user, path)).text()
  for (const path of ['history/traffic?topic=secret-payroll', 'history/commits?group=secret-audit'])
    assert.deepEqual(
      [(await get('admin', path)).status, (await get('guest', path)).status],
      [200, 403],
    )
  await soon(async () =>
    assert.match(await text('admin', 'history/commits?group=secret-audit'), /secret-payroll/),
  )
  for (const path of ['copies', 'history/ends?topic=secret-payroll&topic=orders']) {
    assert.match(await text('admin', path), /secret-payroll/)
    assert.match(await text('guest', path), /^(?!.*secret).*orders/)
  }
  await soon(async () => {
    const all = await text('guest', 'history/traffic')
    assert.equal(all, await text('guest', 'history/traffic?topic=orders'))
    assert.notEqual(all, await text('admin', 'history/traffic'))
  })
})
