/** The pages of the job queues. */
import assert from 'node:assert/strict'
import { onTestFinished } from 'vitest'
import { FinalError, openQueue } from '#libraries/queue/package'
import { soon } from './browser.ts'
import type { Tab } from './browser.ts'
import { securedTest as test } from './sites.fixture.ts'

const HTML = '<img src=x onerror=alert(1)>'
const ERROR = `${HTML} is down for`

/** Opens a confirmation, confirms it, waits for its outcome and closes it. */
async function confirm(tab: Tab, opener: string, action: string, outcome: string): Promise<void> {
  await tab.use(opener)
  await tab.use(action)
  await tab.sees(outcome)
  await tab.press('Escape')
}

test('a failed job is found from the overview and run again, by keyboard and by permissions', async ({
  secured,
  site,
  admin,
}) => {
  const brokers = site.cluster.bootstrap
  const mails = await openQueue<string>('mails', { brokers, onError: () => {} })
  onTestFinished(() => mails.close())
  const [ann, bob] = await Promise.all(['ann', 'bob', 'cid'].map((name) => mails.add(name)))
  await mails.add('dan', { delayMs: 3_600_000 })
  const seen: string[] = []
  mails.work(({ value }) => {
    const cause = new Error('no such mailbox')
    if (seen.push(value) <= 3) throw new FinalError(`${ERROR} ${value}`, { cause })
  })

  await admin.go('overview')
  await admin.use('3 dead letters', 'link')
  await admin.sees(`FinalError: ${ERROR} ann`)
  await admin.assertAccessible()
  await admin.use(String(ann))
  for (const text of ['"ann"', 'no such mailbox', /queues\.e2e\.ts/])
    await admin.page.getByRole('dialog').getByText(text).first().waitFor()
  await admin.assertAccessible()
  await admin.press('Escape')

  // This user may count the letters, and neither read them nor take them out.
  const topics = ['mails', 'mails.delayed', 'dlq.mails']
  const clerk = await secured.addUser(
    'clerk',
    topics.flatMap((it) => [`DESCRIBE TOPIC ${it}`, `DESCRIBE_CONFIGS TOPIC ${it}`] as const),
  )
  await clerk.go('letters?group=mails')
  await clerk.page.getByRole('alert').getByText('TOPIC_AUTHORIZATION_FAILED').waitFor()
  await clerk.use('Run all again…')
  await clerk.use('Run 3 dead letters again')
  await clerk.page.getByRole('dialog').getByText('TOPIC_AUTHORIZATION_FAILED').waitFor()

  const outcome = 'Put 1 dead letter back into queue mails.'
  await confirm(admin, `Run again: ${bob}`, 'Run the dead letter again', outcome)
  await soon(async () => assert.equal((await admin.cells('Dead letters')).length, 2))
  await admin.type('Search ids, errors and values', 'CID"')
  const values = async () => (await admin.cells('Dead letters')).map((row) => row[4])
  await soon(async () => assert.deepEqual(await values(), ['"cid"']))

  for (const group of ['mails.delayed', 'mails']) {
    await admin.go(`group?group=${group}`)
    assert.doesNotMatch(await admin.page.innerText('main'), /Skip|Move offsets|Delete the group/)
  }
  await admin.use('job queue mails', 'link')
  await admin.use('Delete all…')
  await admin.type('Type "mails" to confirm', 'mails\n')
  await admin.sees('Deleted 2 dead letters of queue mails.')
  await admin.sees('None to show.')
  await soon(async () => assert.deepEqual(seen, ['ann', 'bob', 'cid', 'bob']))
})

test('a queue is paused, loses a job and a schedule, and is deleted', async ({ site, admin }) => {
  const hooks = await openQueue<string>('hooks', { brokers: site.cluster.bootstrap })
  onTestFinished(() => hooks.close())
  await hooks.add('now')
  await hooks.add(HTML, { id: HTML, delayMs: 3_600_000 })
  await hooks.schedule('report', { cron: '0 3 * * *', timeZone: 'Europe/Berlin' }, HTML)

  await admin.go('overview')
  await admin.jump('q', 'Queues')
  await admin.sees('Queue hooks has jobs but no worker.')
  await admin.assertAccessible()
  await admin.use('1 delayed in hooks', 'link')
  await confirm(admin, `Cancel: ${HTML}`, 'Cancel the job', 'Cancelled a job of queue hooks.')
  await admin.sees('None to show.')
  await hooks.add('later', { id: 'later', delayMs: 3_600_000 })
  await admin.use('Find a job', 'link')
  await admin.type("The job's whole id", 'later')
  await admin.sees('Job later is delayed')
  await hooks.cancel('later')
  await admin.sees('Job later is cancelled')
  await confirm(admin, 'Pause…', 'Pause the queue', 'Paused queue hooks.')
  await admin.sees('Queue hooks is paused.')
  await admin.use('Schedules 1', 'link')
  await admin.sees('0 3 * * * in Europe/Berlin')
  await admin.assertAccessible()
  await confirm(admin, 'Remove: report', 'Remove the schedule', 'Removed schedule "report"')
  await admin.sees('No schedule found.')
  await confirm(admin, 'Resume…', 'Resume the queue', 'Resumed queue hooks.')

  await hooks.close()
  await admin.use('Cancel all jobs…')
  await admin.type('Type "hooks" to confirm', 'hooks\n')
  await admin.sees('Cancelled 1 job of queue hooks.')
  await admin.press('Escape')
  await admin.use('Delete the queue…')
  await admin.sees('Waiting jobs: 0. Delayed jobs: 0.')
  await admin.type('Type "hooks" to confirm', 'hooks\n')
  await admin.sees('Deleted queue hooks.')
  await admin.press('Escape')
  await admin.page.getByRole('main', { name: 'Queues' }).waitFor()
  assert.doesNotMatch(await site.cli('queue', 'list'), /hooks/)
})

test("a queue's topics are folded, and deleting one must be forced", async ({ site, admin }) => {
  await (await openQueue('parcels', { brokers: site.cluster.bootstrap })).close()
  await admin.go('topics')
  const row = admin.page.getByRole('row').filter({ hasText: 'parcels' })
  await row.getByText('3 topics').click()
  assert.equal(await row.count(), 1)
  await admin.assertAccessible()
  await admin.use('dlq.parcels', 'link')
  await admin.use('Manage', 'link')
  await admin.sees('This topic is a part of')
  await admin.use('Delete…')
  await admin.type('Type "dlq.parcels" to confirm', 'dlq.parcels')
  await admin.use('Delete the topic')
  await admin.sees('highwater queue delete parcels')
  await admin.use('Do it anyway')
  await admin.sees('Deleted topic dlq.parcels')
})
