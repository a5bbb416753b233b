/** Every panel opens and is accessible, and its figures are those of the command line. */
import assert from 'node:assert/strict'
import { beforeAll } from 'vitest'
import { eventually } from '../harness/eventually.ts'
import { installFromDebian, required } from '../harness/install.ts'
import { PATIENCE_MS, soon } from './browser.ts'
import type { Tab } from './browser.ts'
import { PANELS } from './site.ts'
import { test } from './sites.fixture.ts'

const STEP_S = 15

type Figures = Record<string, number>

/** The values of a chart, the oldest first, without repeats. */
async function chart(tab: Tab, title: string): Promise<string[]> {
  const cells = tab.page.locator(`table[aria-label="${title}"] td:last-child`)
  return (await cells.allTextContents()).toReversed()
}

beforeAll(async () => {
  await required(installFromDebian('fincore', ['util-linux-extra']))
})

for (const [view, shows] of PANELS) {
  test(`panel ${view} opens, and axe finds nothing`, async ({ tab }) => {
    await tab.go(view)
    await tab.sees(shows)
    await tab.assertAccessible()
  })
}

test('replicas and lag equal the command line', async ({ site, tab }) => {
  await tab.go('replicas?topic=orders')
  await soon(async () => {
    const { topics } = await site.json<{ topics: [{ replicas: Figures[] }] }>(
      'topic',
      'describe',
      'orders',
      '-d',
    )
    const told = topics[0].replicas.map((it) =>
      [
        it['partition'],
        `node ${it['broker']} rack-${it['broker']}`,
        it['logEnd'],
        it['durableEnd'],
      ].join(),
    )
    const shown = (await tab.cells('Replicas')).map((row) =>
      [row[0], row[1], row[4], row[5]].join(),
    )
    assert.equal(told.length, 9)
    assert.deepEqual(shown.sort(), told.sort())
  })
  await tab.go('group?group=billing')
  const { groups } = await site.json<{ groups: [{ partitions: Figures[] }] }>(
    'group',
    'describe',
    'billing',
  )
  const lags = groups[0].partitions.map((it) => [
    it['partition'],
    it['committed'],
    it['end'],
    it['lag'],
  ])
  await soon(async () =>
    assert.deepEqual(
      (await tab.cells('Partitions')).map((row) => row.slice(1, 5).map(Number)),
      lags,
    ),
  )
})

test('exposure counts new records, and equals the command line', async ({ site, tab }) => {
  await site.create('fresh')
  await tab.go('exposure?disks=4')
  await tab.sees('Everything would be lost: there is no backup')
  // If the background flush comes before the page shows the records, the round is repeated.
  await soon(async () => {
    await tab.page.getByRole('button', { name: 'Flush to disk now' }).click()
    await tab.sees('Flushed all topics on 3 of 3 nodes')
    await tab.sees('Right now, every committed record is on disk')
    await site.send(
      'fresh',
      Array.from({ length: 200 }, () => ({ value: 'x' })),
    )
    await tab.page.getByText('200 committed records are only in memory').waitFor({ timeout: 6_000 })
    assert.deepEqual((await tab.cells('Loss by rack')).slice(2), [
      ['rack-3', 'none'],
      ['all nodes', '200'],
    ])
  })
  // Three nodes never have four disks, so these figures stand still.
  await site.cli('cluster', 'flush')
  const { partitions } = await site.json<{ partitions: Figures[] }>(
    'cluster',
    'exposure',
    '--disks',
    '4',
  )
  const columns = ['topic', 'partition', 'highWatermark', 'onNoDisk', 'disks', 'onFewerDisks']
  const told = partitions.map((it) => columns.map((name) => it[name]?.toLocaleString('en-US')))
  assert.equal(told.length, 5)
  await soon(async () => assert.deepEqual(await tab.cells('Exposed partitions'), told))
})

test('groups are sorted by lag across coordinators and requests', async ({ site, tab }) => {
  // Three coordinators, and 25 groups in a request: at least one needs a second request.
  const offsets = Array.from({ length: 80 }, (_, index) => index)
  await Promise.all(offsets.map((offset) => site.commit(`many-${offset}`, 'orders', offset)))
  await tab.go('groups?q=many&sort=lag&rows=100')
  const wanted = offsets.map((offset) => [`many-${offset}`, `${300 - 3 * offset}`])
  await soon(async () => {
    const rows = await tab.cells('Groups')
    assert.deepEqual(
      rows.map((row) => [row[0], row.find((cell) => /^\d+$/.test(cell))]),
      wanted,
    )
  })
})

test(
  'under load the doctor reports exposure, and a flush ends it',
  { tags: 'long' },
  async ({ site }) => {
    await site.create('busy')
    let sending = Promise.resolve()
    const load = setInterval(() => {
      sending = sending.then(() => site.send('busy', [{ value: 'x' }]))
    }, 100)
    try {
      await soon(async () => assert.match(await site.cli('doctor'), /note \(records-on-no-disk/))
      await soon(async () =>
        assert.match(
          await site.cli('cluster', 'flush'),
          /^(Broker \d flushed [1-9]\d* records\n){3}$/,
        ),
      )
    } finally {
      clearInterval(load)
      await sending
    }
    await site.cli('cluster', 'flush', '--topic', 'busy')
    assert.match(
      await site.cli('cluster', 'exposure', '-a', '-t', 'busy'),
      /on no disk: 0;[^]*DISKS WANTED +ON TOO FEW DISKS/,
    )
  },
)

test('a table that gets its whole list draws only a part, and offers more', async ({ tab }) => {
  await tab.go('settings?all=1&rows=1')
  await tab.sees(/^20 of \d+ shown/)
  assert.equal((await tab.cells('Settings')).length, 20)
  await tab.use('Show more')
  await tab.sees(/^40 of \d+ shown/)
})

test('segments show their share of the page cache', async ({ tab }) => {
  await tab.go('segments?topic=orders&node=1')
  await tab.sees(/^\d+%, [\d.]+ (Ki)?B$/)
  assert.deepEqual(await tab.cells('Leader epochs'), [['0', '0']])
})

test('the header has a few sections, and every page that has a shortcut is two clicks away', async ({
  tab,
}) => {
  await tab.go('overview')
  const { page } = tab
  const reached = new Set<string>()
  const sections = await page.locator('header nav a').all()
  assert.ok(sections.length <= 6)
  for (const section of sections) {
    await section.click()
    await section.and(page.locator('[aria-current]')).waitFor()
    reached.add(await section.innerText())
    for (const title of await page.locator('header + nav a').allInnerTexts()) reached.add(title)
  }
  await tab.press('?')
  await tab.sees('Keyboard shortcuts')
  const titles = (await tab.cells('Shortcuts')).flatMap(([keys, title = '']) =>
    keys?.startsWith('g ') ? title : [],
  )
  assert.ok(titles.length >= 13)
  for (const title of titles) assert.ok(reached.has(title), `no link leads to ${title}`)
})

test('access: without SASL and authorizer the pages say what to do', async ({ tab }) => {
  await tab.go('overview')
  await tab.jump('a', 'Users')
  await tab.sees('No listener offers SCRAM')
  await tab.use('ACLs', 'link')
  await tab.sees('set authorizer.class.name')
  assert.equal(await tab.page.getByRole('button', { name: 'Add ACLs' }).count(), 0)
})

test('node: its replicas can be searched and sorted, and agree with broker describe', async ({
  site,
  tab,
}) => {
  await site.create('placed-small', [2, 1])
  await site.create('placed-large', [3, 2])
  await site.create('placed-elsewhere', [1, 3])
  await site.send('placed-large', [{ value: 'x'.repeat(5_000) }])
  await tab.go('nodes')
  await tab.use('node 2', 'link')
  await tab.sees(/^Node 2 has \d+ replicas and leads \d+\./)
  await tab.type('Search replicas', 'placed')
  const rows = async () => (await tab.cells('Replicas')).map((row) => row.slice(0, 4).join(' '))
  const wanted = ['placed-large 0 in sync 5 KiB', 'placed-small 0 leader 0 B']
  await soon(async () => assert.deepEqual(await rows(), wanted))
  await tab.go('node?node=2&q=placed&order=size&rows=1')
  assert.deepEqual(await rows(), wanted.slice(1))
  await tab.sees('1 of 2 shown')
  assert.match((await tab.cells('Log directories'))[0]?.[3] ?? '', /^[\d.]+ [KM]iB$/)
  assert.match(await site.cli('broker', 'describe', '2', '--replicas'), /^placed-small .* leader$/m)
  await tab.go('node?node=7')
  await tab.sees('The cluster has no such node')
})

test('node: the charts hold what happened before the page was opened', async ({ site, tab }) => {
  await tab.page.goto('about:blank')
  // The 300 records and the commit of `fill` are in the first sample after them.
  await eventually(
    'a sample',
    async () => {
      for (const node of [1, 2, 3]) {
        const answer = await fetch(
          `${site.origin(node)}/console/node/history/commits?group=billing`,
        )
        if (((await answer.json()) as { topics: unknown[] }).topics.length > 0) return true
      }
      return assert.fail('no node has noted the commit')
    },
    PATIENCE_MS,
  )
  const openedAt = new Date().toISOString()
  await tab.go('group?group=billing')
  await soon(async () => {
    const known = tab.page.locator('table[aria-label="Lag"] tr', { hasNotText: 'unknown' })
    const oldest = await known.locator('time').last().getAttribute('datetime')
    assert.ok(oldest !== null && oldest < openedAt, `the lag is known only since ${oldest}`)
  })
  for (const view of ['overview', 'node?node=1', 'replicas?topic=orders']) {
    await tab.go(view)
    await soon(async () => {
      const rates = (await chart(tab, 'Records in, per second')).map(Number.parseFloat)
      assert.ok(
        rates.some((rate) => rate * STEP_S >= 45),
        `${view}: ${rates.join()}`,
      )
    })
  }
})
