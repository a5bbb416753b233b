/** An action takes what the user chose, once, and only with the permission for it. */
import assert from 'node:assert/strict'
import { onTestFinished } from 'vitest'
import { FinalError, openQueue } from '#libraries/queue/package'
import { openStore } from '#libraries/replicated-log/package'
import type { Outbox } from '#libraries/store'
import { soon } from './browser.ts'
import type { Tab } from './browser.ts'
import { securedTest as test } from './sites.fixture.ts'

const DAY_MS = 86_400_000

function readOnly(...topics: string[]) {
  return topics.flatMap((it) => [`READ TOPIC ${it}`, `DESCRIBE_CONFIGS TOPIC ${it}`] as const)
}

/** Confirms the open dialog, expects a refusal that names the permission, and closes the dialog. */
async function isRefused(tab: Tab, action: string, name?: string): Promise<void> {
  const dialog = tab.page.getByRole('dialog')
  if (name !== undefined) await dialog.getByLabel(`Type "${name}" to confirm`).fill(name)
  await dialog.getByRole('button', { name: action, exact: true }).click()
  assert.match(await dialog.getByRole('alert').innerText(), /AUTHORIZATION_FAILED|needs [A-Z]{4}/)
  await tab.press('Escape')
}

test('a double click, or a held Enter key, produces one record', async ({ site, admin }) => {
  await site.create('clicks')
  await admin.go('produce?topic=clicks')
  const { mouse, keyboard } = admin.page
  const button = admin.page.getByRole('button', { name: 'Produce', exact: true })
  await button.click()
  // The node has answered before the second click.
  await admin.sees('at offset 0')
  await button.hover()
  await mouse.down({ clickCount: 2 })
  await mouse.up({ clickCount: 2 })
  await admin.sees(/at offset \d/)
  await keyboard.down('Enter')
  await admin.sees(/at offset [1-9]/)
  await keyboard.down('Enter')
  await keyboard.up('Enter')
  await admin.sees(/at offset \d/)
  assert.match(await admin.page.innerText('main'), /at offset 1\./)
  assert.deepEqual(
    (await site.admin.fetchTopicOffsets('clicks')).map(({ high }) => high),
    ['2'],
  )
})

test("a topic's settings show its retention, whose dialog previews only real values", async ({
  site,
  admin,
}) => {
  await site.create('kept')
  await admin.go('settings?topic=kept')
  await admin.use('retention.ms')
  await admin.page.getByLabel('Type "kept" to confirm').fill('kept')
  for (const [typed, found] of [
    ['', 'nothing'],
    ['abc', "'abc'"],
    ['-5', "'-5'"],
  ] as const) {
    await admin.page.getByLabel('Value for kept').fill(typed)
    await admin.sees(`found ${found}, wanted a duration such as 7d, or -1 for no limit`)
    assert.ok(await admin.page.getByRole('button', { name: 'Set', exact: true }).isDisabled())
  }
})

test('moving a group beyond the end says that the offset is out of range', async ({ admin }) => {
  await admin.go('group?group=billing&from=offset&at=99999')
  await admin.use('Preview')
  await admin.sees('The offset is out of range in 3 partitions')
  assert.equal((await admin.cells('Planned offsets'))[0]?.[2], '99,999')
})

test('a login that may only read sees the jobs and changes none; "Run now" takes one row', async ({
  secured,
  site,
  admin,
}) => {
  const options = { brokers: site.cluster.bootstrap, keepHistoryMs: DAY_MS, onError() {} }
  const failing = await openQueue<string>('bills', options)
  const same = { id: 'bill', uniqueForMs: 1 }
  failing.work(({ value }) => (value === 'bad' ? Promise.reject(new FinalError('no')) : undefined))
  for (const value of ['bad', 'good']) {
    await failing.add(value, same)
    await failing.idle()
  }
  await failing.close()
  await admin.go('queue?queue=bills&show=find&q=bill')
  await admin.sees('The queue also has 1 dead letter with this id.')
  assert.doesNotMatch(await admin.page.innerText('main'), /0 failed attempts/)
  await admin.assertAccessible()

  const bills = await openQueue<string>('bills', options)
  onTestFinished(() => bills.close())
  await bills.add('next month', { ...same, delayMs: 30 * DAY_MS })
  await bills.schedule('report', { everyMs: DAY_MS }, 'daily')
  const topics = [
    'bills',
    'bills.delayed',
    'dlq.bills',
    'bills.queue-state',
    'bills.queue-state.meta',
  ]
  const reader = await secured.addUser('reader', [
    ...readOnly(...topics),
    'DESCRIBE GROUP bills',
    'DESCRIBE GROUP bills.delayed',
  ])
  for (const [show, opener, action, name] of [
    ['delayed', 'Run now: bill', 'Run the job now'],
    ['delayed', 'Cancel: bill', 'Cancel the job'],
    ['delayed', 'Pause…', 'Pause the queue'],
    ['delayed', 'Cancel all jobs…', 'Cancel all jobs', 'bills'],
    ['delayed', 'Delete the queue…', 'Delete the queue', 'bills'],
    ['dead', 'Run again: bill', 'Run the dead letter again'],
    ['dead', 'Delete: bill', 'Delete the dead letter'],
    ['dead', 'Run all again…', 'Run 1 dead letter again'],
    ['dead', 'Delete all…', 'Delete 1 dead letter', 'bills'],
    ['schedules', 'Run now: report', 'Run the schedule now'],
    ['schedules', 'Remove: report', 'Remove the schedule'],
  ] as const) {
    if (!reader.page.url().endsWith(show)) await reader.go(`queue?queue=bills&show=${show}`)
    await reader.page.getByRole('button', { name: opener, exact: true }).click()
    await isRefused(reader, action, name)
  }
  assert.deepEqual(await bills.counts(), { waiting: 0, delayed: 1, dead: 1 })
  assert.deepEqual([await bills.isPaused(), (await bills.schedules()).length], [false, 1])

  await bills.add('tomorrow', { ...same, delayMs: DAY_MS })
  await admin.go('queue?queue=bills&show=delayed')
  const values = async () => (await admin.cells('Delayed jobs')).map((row) => row[3])
  await soon(async () => assert.deepEqual(await values(), ['"tomorrow"', '"next month"']))
  await admin.page.getByRole('button', { name: 'Run now: bill' }).first().click()
  await admin.use('Run the job now')
  await admin.sees('Ended the delay of a job')
  await soon(async () => assert.deepEqual(await values(), ['"next month"']))
})

test("a login that may only read sees a store's errors and remedies, and cannot delete its records", async ({
  secured,
  site,
}) => {
  await site.admin.createTopics({ topics: [{ topic: 'usage', numPartitions: 3 }] })
  await site.waitForTopic('usage')
  await site.send(
    'usage',
    [0, 1, 2].map((partition) => ({ partition, value: `bad ${partition}` })),
  )
  const store = await openStore<{ mails: Outbox<string> }>('meter', {
    brokers: site.cluster.bootstrap,
    tables: [],
    outboxes: { mails: {} },
    inboxes: {
      usage: {
        ordered: false,
        apply(_: unknown, { value }: { value: unknown }) {
          throw new Error(`no such meter: ${String(value)}`)
        },
      },
    },
    onEvent() {},
  })
  onTestFinished(() => store.close())
  const id = await store.transact((tx) =>
    tx.send('mails', 'hello', { key: 'ada', headers: { tenant: 'acme' } }),
  )
  const reader = await secured.addUser('auditor', readOnly('meter', 'meter.meta', 'usage'))
  await reader.go('log?log=meter')
  for (const partition of [0, 1, 2])
    await reader.sees(`highwater store seek meter usage --partition ${partition} --to 1`)
  await reader.assertAccessible()
  await reader.page.getByRole('button', { name: id, exact: true }).click()
  await reader.page.getByRole('dialog').getByText('ada', { exact: true }).waitFor()
  assert.deepEqual(await reader.cells('Headers'), [['tenant', 'acme']])
  await reader.press('Escape')
  await reader.use('The record at offset 0 of usage-1', 'link')
  await reader.sees('bad 1')

  await reader.go('produce?topic=meter')
  await reader.page.getByRole('button', { name: 'Produce', exact: true }).click()
  await reader.page.getByRole('alert').waitFor()
  await reader.go('manage?topic=meter')
  await reader.use('Delete…')
  const dialog = reader.page.getByRole('dialog')
  await dialog.getByLabel('Type "meter" to confirm').fill('meter')
  await reader.use('Delete the topic')
  await reader.use('Do it anyway')
  await dialog.getByText('TOPIC_AUTHORIZATION_FAILED').waitFor()

  // The command that the page gives gets past that record, and no other.
  await site.cli(...'store seek meter usage --partition 1 --to 1 --yes'.split(' '))
  await reader.go('log?log=meter')
  await soon(async () => assert.equal(await reader.page.getByText('store seek meter').count(), 2))
})
