/** Finding records and exporting them. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { MAIN } from '../harness/command.ts'
import { runOk } from '../harness/processes.ts'
import type { Tab } from './browser.ts'
import { soon } from './checks.ts'
import type { Checks } from './checks.ts'
import type { SecuredChecks } from './secured.ts'
import { produceAll, shopOrders } from './shop.ts'
import { withClient } from './site.ts'

const DAY_MS = 86_400_000

async function showsKeys(tab: Tab, wanted: readonly string[]): Promise<void> {
  await soon(async () => {
    assert.equal(await tab.page.locator('[aria-busy=true]').count(), 0)
    const keys = (await tab.cells('Messages')).map((row) => row[3])
    assert.deepEqual(keys, wanted)
  })
}

/** Presses the button, and returns the file's text. */
async function exported(tab: Tab, button: string): Promise<string> {
  const [download] = await Promise.all([tab.page.waitForEvent('download'), tab.use(button)])
  return readFileSync(await download.path(), 'utf8')
}

export const searchChecks: Checks = {
  async "search: one customer's order of yesterday, by fields, key and header"({ site, tab }) {
    const nowMs = Date.now()
    await site.create('shop', 2)
    // The clues of the first scan apply to the records that it leaves.
    const records = [...shopOrders(9_000, nowMs)]
    await withClient(site.cluster.node(1).port, (client) => produceAll(client, 'shop', records))
    await site.send('shop', [{ key: 'broken', value: Buffer.from('0000000009ff', 'hex') }])

    await tab.go('messages?topic=shop')
    await tab.type('Field', 'customer.id=customer-7')
    await tab.sees('3 found in 9,001 records. 1 record could not be decoded')
    await showsKeys(tab, ['order-6007', 'order-3007', 'order-7'])
    const local = (ms: number): string =>
      new Date(ms).toLocaleString('sv').replace(' ', 'T').slice(0, 16)
    await tab.page.getByLabel('Since, local time').fill(local(nowMs - 2 * DAY_MS))
    await tab.page.getByLabel('Before').fill(local(nowMs - DAY_MS))
    await showsKeys(tab, ['order-3007'])
    await tab.sees(/^1 found in 6,0\d\d records.*timestamps can be out of order/)
    await tab.type('Field 2', 'lines.count=2')
    await tab.page.waitForURL(/field2=.*%3D2/)
    await showsKeys(tab, ['order-3007'])
    await tab.assertAccessible()

    await tab.page.setViewportSize({ width: 390, height: 800 })
    await tab.go('messages?topic=shop&key=order-7')
    await tab.page.setViewportSize({ width: 1280, height: 800 })
    assert.equal(await tab.page.getByLabel('Exact key').isVisible(), false)
    await tab.page.getByText('Key, fields, headers and time: 1 set').click()
    const midnight = (days: number): number => {
      const now = new Date()
      return new Date(now.getFullYear(), now.getMonth(), now.getDate() + days).getTime()
    }
    for (const [day, ending] of [
      ['Today', `since=${midnight(0)}&until=${midnight(1)}`],
      ['Yesterday', `since=${midnight(-1)}&until=${midnight(0)}`],
      ['Yesterday', 'key=order-7'],
    ] as const) {
      await tab.use(day)
      await tab.page.waitForURL(({ hash }) => hash.endsWith(ending))
    }

    // Order 99 is an hour late, so it lies behind records that are too new.
    const lateMs = records[99]?.timestampMs ?? 0
    for (const [conditions, wanted] of [
      ['key=order-7', ['order-7']],
      ['key=ORDER-7&case=any&header=source=app', ['order-7']],
      ['field=total=77.50&from=start', ['order-77']],
      [`since=${lateMs}&until=${lateMs + 1}`, ['order-99']],
    ] as const) {
      await tab.go(`messages?topic=shop&${conditions}`)
      await showsKeys(tab, wanted)
    }
    await tab.go('messages?topic=shop&field=custmer.id=7')
    await tab.sees('No record that was decoded has the field "custmer.id"')
  },

  async 'search: it can be stopped, and goes on without loss'({ site, tab }) {
    await site.create('stopped')
    await site.send('stopped', [
      { key: 'a', value: '1' },
      { key: 'b', value: '2' },
    ])
    await tab.go('messages?topic=stopped')
    // A scan that gets no answer keeps the search running on a machine of any speed.
    await tab.page.route('**/messages/scan', () => {})
    try {
      await tab.type('Exact key', 'a')
      await tab.sees('0 found in 0 records. Up to 2 not read yet')
      await tab.use('Stop')
    } finally {
      await tab.page.unroute('**/messages/scan')
    }
    await tab.use('Search older ones')
    await showsKeys(tab, ['a'])
  },

  async 'search: produce takes an export back unchanged'({ site, tab }) {
    await Promise.all([site.create('found', 2), site.create('found-again', 2)])
    const binary = Buffer.from(Array.from({ length: 70_000 }, (_, index) => index % 251))
    const headers = { pick: '', twice: ['1', '2'], long: binary.subarray(0, 300) }
    await site.send('found', [
      { partition: 0, key: binary.subarray(0, 200), value: binary, headers },
      { partition: 0, key: 'not wanted', value: 'x' },
      { partition: 1, key: 'tombstone', value: null, headers },
      ...Array.from({ length: 60 }, (_, at) => ({ partition: 1, value: `Grüße\n${at}`, headers })),
    ])
    await tab.go('messages?topic=found&header=pick')
    await tab.use('Search all')
    const stdin = await exported(tab, 'Export 62 records')
    await tab.sees('Exported 62 records.')
    const produce = ['produce', 'found-again', '--format', 'json', '--keep-partition']
    await runOk(process.execPath, [MAIN, ...produce, '--bootstrap', site.cluster.bootstrap], {
      stdin,
    })
    const [before = [], after] = await Promise.all(
      ['found', 'found-again'].map(async (topic) => {
        const lines = (await site.cli('consume', topic, '-e', '--format', 'json'))
          .trim()
          .split('\n')
        return lines
          .map((line) => ({
            ...(JSON.parse(line) as { partition: number; key: unknown }),
            topic: '',
            offset: 0,
            broker: 0,
          }))
          .sort((a, b) => a.partition - b.partition)
      }),
    )
    assert.equal(after?.length, 62)
    assert.deepEqual(
      after,
      before.filter(({ key }) => key !== 'not wanted'),
    )
  },
}

export const searchRightsChecks: SecuredChecks = {
  async 'search: a user finds and exports only what he may read'({ secured, guest }) {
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
  },
}
