/** Creating, growing, purging and deleting topics, and sorting tables. */
import assert from 'node:assert/strict'
import { pathToFileURL } from 'node:url'
import { createTopic, deleteTopics, describeConfigs } from '#client/admin'
import { eventually } from '../harness/eventually.ts'
import { temporaryFolder } from '../harness/processes.ts'
import { soon, Tab } from './browser.ts'
import { Site, withClient } from './site.ts'
import { securedTest as test } from './sites.fixture.ts'

async function firstColumn(tab: Tab, table: string, wanted: readonly string[]): Promise<void> {
  await soon(async () =>
    assert.deepEqual(
      (await tab.cells(table)).map(([name]) => name),
      wanted,
    ),
  )
}

function records(count: number, partition = 0, value = 'x') {
  return Array.from({ length: count }, () => ({ partition, key: 'k', value }))
}

async function startsOf(site: Site, topic: string): Promise<string[]> {
  const offsets = await site.admin.fetchTopicOffsets(topic)
  return offsets.sort((a, b) => a.partition - b.partition).map(({ low }) => low)
}

async function ownSettings(site: Site, name: string): Promise<string[]> {
  const values = await withClient(site.cluster.node(1).port, (client) =>
    describeConfigs(client, { kind: 'topic', name }),
  )
  return values.filter((it) => it.source === 'topic').map((it) => `${it.name}=${it.value}`)
}

async function confirm(tab: Tab, topic: string, action: string): Promise<void> {
  await tab.page.getByLabel(`Type "${topic}" to confirm`).fill(topic)
  await tab.use(action)
}

/** Sends a change as the page would, and returns the answer's text. */
function post(tab: Tab, name: string, query: object): Promise<string> {
  const request = {
    method: 'POST',
    headers: { 'Content-Type': 'application/json' },
    body: JSON.stringify(query),
  }
  return tab.page.evaluate(
    `fetch('console/change/${name}', ${JSON.stringify(request)}).then((it) => it.text())`,
  )
}

test(
  "topics: a new one inherits the cluster's defaults, and the backup can bring it back",
  { tags: 'long' },
  async ({ browser }) => {
    const site = await Site.start(1, () => ({
      'backup.url': pathToFileURL(temporaryFolder('backup')).href,
      'backup.interval.ms': '100',
      'log.retention.hours': '72',
    }))
    const tab = await Tab.open(browser, site.origin())
    await tab.go('topics')
    await tab.use('Create a topic')
    await tab.sees('The default is 3d (259200000)')
    await tab.type('Name', 'kept\n')
    await tab.sees('Created topic kept')
    assert.deepEqual(await site.admin.listTopics(), ['kept'])
    await site.send('kept', records(2))
    await eventually('a point with the records', async () => {
      const report = await fetch(`${site.origin()}/api/backup?ends=true`)
      return (await report.text()).includes('"ends":[2]') || undefined
    })
    await tab.go('manage?topic=kept')
    await tab.use('Delete…')
    await tab.sees(/The backup can bring it back.*--topic kept.*lacks no newer record/)
    await tab.go('plug?kind=disk')
    await tab.sees(/Up to 2 committed records[^]*No restore is counted: .*same disk/)
    assert.deepEqual(tab.faults, [])
    await tab.page.close()
    await site.stop()
  },
)

test('topics: create one with settings, and see refusals at the form', async ({ site, admin }) => {
  await admin.go('topics')
  await admin.use('Create a topic')
  await admin.sees('The default is 7d (604800000)')
  await admin.type('Name', 'made')
  await admin.type('Partitions', '2')
  await admin.type('Replicas', '5')
  await admin.type('retention.ms', '1GiB\n')
  await admin.sees("Cannot set retention.ms: found '1GiB'")
  await admin.page.getByLabel('retention.ms', { exact: true }).fill('2d')
  await admin.sees('= 172800000 milliseconds')
  await admin.page.getByLabel('Another setting').selectOption('retention.bytes')
  await admin.use('Add')
  await admin.sees('It counts for each partition')
  await admin.type('retention.bytes', '1GiB\n')
  await admin.sees('INVALID_REPLICATION_FACTOR')
  await admin.assertAccessible()
  await admin.page.getByLabel('Replicas').fill('1')
  await admin.use('Create')
  await admin.sees('Created topic made')
  await admin.sees('retention.ms=2d')
  await admin.page.setViewportSize({ width: 390, height: 800 })
  const row = await admin.page.locator('tr', { hasText: 'retention.ms=2d' }).boundingBox()
  assert.ok(row && row.height < 40, 'on a phone, two settings take one line')
  await admin.page.setViewportSize({ width: 1280, height: 800 })
  const wanted = ['retention.bytes=1073741824', 'retention.ms=172800000']
  assert.deepEqual(await ownSettings(site, 'made'), wanted)

  await admin.go('settings?topic=made')
  await admin.sees('2d (172800000)')
  await admin.use('retention.ms')
  assert.equal(await admin.page.getByLabel('Value for made').inputValue(), '2d')
  await admin.page.getByLabel('Value for made').fill('1h30m')
  await confirm(admin, 'made', 'Set')
  await admin.sees('Set retention.ms=5400000 on made')

  await admin.go('manage?topic=made')
  await admin.sees('keys move to another')
  await admin.type('New total, more than 2', '1\n')
  await admin.sees('INVALID_PARTITIONS')
  await admin.page.getByLabel('New total').fill('4')
  await admin.use('Add partitions')
  await admin.sees('made has 4 partitions')
})

test('topics: purge before an offset, a time, and all that the preview saw', async ({
  site,
  admin,
}) => {
  await site.create('purged', 2)
  const hourAgo = Date.now() - 3_600_000
  const old = records(3, 1).map((it) => ({ ...it, timestamp: String(hourAgo) }))
  await site.send('purged', [...records(10), ...old, ...records(7, 1)])
  await site.commit('purged-reader', 'purged', 1)

  await admin.go('manage?topic=purged&from=offset&at=4')
  // Enter follows at once, before the pause after which the address takes the text.
  await admin.type('In partition', '0\n')
  await admin.sees('up to 4 records in 1 partition of purged: offsets 0 to 3 of partition 0')
  await admin.sees('have not read all of them: purged-reader (3 unread)')
  await admin.type('Type "purged" to confirm', 'purge\n')
  assert.ok(await admin.page.getByRole('button', { name: 'Delete the records' }).isDisabled())
  await admin.assertAccessible()
  assert.deepEqual(await startsOf(site, 'purged'), ['0', '0'])
  await confirm(admin, 'purged', 'Delete the records')
  await admin.sees('Purged up to 4 records')
  assert.deepEqual(await startsOf(site, 'purged'), ['4', '0'])

  await admin.go(`manage?topic=purged&from=time&at=${hourAgo + 1}`)
  await admin.use('Purge…')
  await confirm(admin, 'purged', 'Delete the records')
  await admin.sees('Purged up to 3 records')
  assert.deepEqual(await startsOf(site, 'purged'), ['4', '3'])

  await admin.go('manage?topic=purged')
  await admin.use('Purge…')
  await admin.sees('up to 13 records in 2 partitions')
  await site.send('purged', records(1))
  await confirm(admin, 'purged', 'Delete the records')
  await admin.sees('purged has 2 partitions with up to 1 record,')

  await admin.go('manage?topic=purged&partition=9')
  await admin.use('Purge…')
  await admin.sees('Cannot use partition 9')
})

test('topics: delete one after its cost is shown, but no newer one of its name', async ({
  site,
  admin,
}) => {
  // Not with the site's kafkajs clients: they fail for good once a topic that they know is gone.
  const { port } = site.cluster.node(1)
  const create = () =>
    withClient(port, async (client) => {
      await createTopic(client, { name: 'doomed' })
      await eventually('the topic', () => client.topic('doomed'))
    })
  await create()
  await admin.go('topics')
  const record = { partition: 0, acks: 'all', key: null, value: '', headers: [] }
  await post(admin, 'produce', { ...record, topic: 'doomed' })
  await site.commit('doomed-reader', 'doomed', 1)
  await admin.go('manage?topic=doomed')
  await admin.use('Delete…')
  await admin.sees(/This deletes doomed with up to 1 record, \d+ B in one copy/)
  await admin.sees('lose their offsets in it: doomed-reader.')
  await admin.sees('the cluster has no backup')
  await withClient(port, (client) => deleteTopics(client, [{ name: 'doomed' }]))
  await create()
  await confirm(admin, 'doomed', 'Delete the topic')
  await admin.sees('deleted and created again since the preview')
  await admin.use('Close')
  await admin.use('Delete…')
  await confirm(admin, 'doomed', 'Delete the topic')
  await admin.sees('Deleted topic doomed')
  await admin.use('Close')
  await admin.page.getByRole('main', { name: 'Topics' }).waitFor()
  assert.ok(!(await site.admin.listTopics()).includes('doomed'))
})

test(
  'topics: compacted and internal ones say why they stay',
  { tags: 'long' },
  async ({ site, admin }) => {
    await site.create('compacted', 1, { 'cleanup.policy': 'compact' })
    await admin.go('manage?topic=compacted')
    await admin.sees('produce a tombstone')
    assert.equal(await admin.page.getByRole('button', { name: 'Purge…' }).count(), 0)
    const topic = '__consumer_offsets'
    await admin.go(`manage?topic=${topic}`)
    await admin.sees('The topic is internal')
    assert.equal(await admin.page.locator('main button').count(), 0)
    for (const name of ['addPartitions', 'purge', 'deleteTopic']) {
      const answer = await post(admin, name, { topic, topicId: '', partitions: 99, cuts: [] })
      assert.match(answer, /The topic is internal/)
    }
  },
)

test(
  'topics: a list is sorted before it is cut, and internal ones can be hidden',
  { tags: 'long' },
  async ({ site, admin }) => {
    for (const [number, bytes] of [
      [1, 200],
      [10, 9_000],
      [2, 10],
    ] as const) {
      await site.create(`sorted-${number}`)
      await site.send(`sorted-${number}`, records(1, 0, 'x'.repeat(bytes)))
    }
    const heading = (sort: string) => admin.page.locator(`th[aria-sort=${sort}]`).innerText()
    await admin.go('topics?q=sorted&rows=2')
    await admin.use('Size of one copy')
    await firstColumn(admin, 'Topics', ['sorted-10', 'sorted-1'])
    assert.equal(await heading('descending'), 'Size of one copy')
    assert.match(admin.page.url(), /order=-size$/)
    await admin.press('Enter')
    await firstColumn(admin, 'Topics', ['sorted-2', 'sorted-1'])
    assert.equal(await heading('ascending'), 'Size of one copy')
    await admin.press('Enter')
    await firstColumn(admin, 'Topics', ['sorted-1', 'sorted-10'])
    assert.doesNotMatch(admin.page.url(), /order/)
    await admin.go('topics?q=sorted&rows=2&order=-topic')
    await firstColumn(admin, 'Topics', ['sorted-10', 'sorted-2'])
    await admin.go('topics?q=sorted&rows=1&order=-rate')
    await soon(async () => {
      await site.send('sorted-2', records(1))
      assert.equal((await admin.cells('Topics'))[0]?.[0], 'sorted-2')
    })

    await admin.go('topics?q=__consumer')
    await firstColumn(admin, 'Topics', ['__consumer_offsets'])
    await admin.type('Hide internal topics', ' ')
    await admin.sees('0 topics found. 1 internal topic is hidden.')
    assert.match(admin.page.url(), /internal=hidden/)
  },
)

test(
  'topics: partitions, segments and settings are sorted too',
  { tags: 'long' },
  async ({ site, admin }) => {
    await site.create('uneven', 3, { 'segment.bytes': '1048576' })
    await site.send('uneven', records(9, 2))
    for (const bytes of [900_000, 600_000])
      await site.send('uneven', records(1, 0, 'x'.repeat(bytes)))
    await admin.go('replicas?topic=uneven&rows=2')
    await admin.use('High watermark')
    await firstColumn(admin, 'Replicas', ['2', '0'])
    await admin.go('segments?topic=uneven&rows=1&order=-size')
    await firstColumn(admin, 'Segments', ['00000000000000000000.log'])
    await admin.go('settings?topic=uneven&q=flush.m')
    await admin.use('Setting')
    await admin.press('Enter')
    await firstColumn(admin, 'Settings', ['flush.ms', 'flush.messages'])
  },
)

test(
  'topics: a misspelt name gets the nearest that the user may see',
  { tags: 'long' },
  async ({ admin, guest }) => {
    await admin.go('settings?topic=secret-payrol')
    await admin.sees('There is no topic secret-payrol.')
    await admin.use('secret-payroll', 'link')
    await admin.sees('the others have their defaults')
    await guest.go('replicas?topic=ordres')
    await guest.sees('Did you mean orders?')
    await guest.assertAccessible()
    for (const topic of ['secret-payrol', 'secret-payroll']) {
      await guest.go(`manage?topic=${topic}`)
      await guest.sees(`There is no topic ${topic} that you may see.`)
      assert.doesNotMatch(await guest.page.innerText('main'), /Did you mean/)
    }
  },
)

test('topics: a user with few permissions is refused, and sees no other names', async ({
  site,
  guest,
}) => {
  await site.commit('secret-orders-reader', 'orders', 1)
  await guest.go('topics?order=-size')
  await firstColumn(guest, 'Topics', ['orders'])
  await guest.use('Create a topic')
  await guest.sees('Unless the cluster has another, the default is 7d')
  await guest.type('Name', 'mine\n')
  await guest.sees('TOPIC_AUTHORIZATION_FAILED')
  await guest.go('manage?topic=orders')
  await guest.type('New total, more than 3', '4\n')
  await guest.sees(/Cannot add partitions.*TOPIC_AUTHORIZATION_FAILED/)
  for (const [opener, action, refusal] of [
    ['Purge…', 'Delete the records', /Cannot purge.*needs the permission DELETE/],
    ['Delete…', 'Delete the topic', /Cannot delete.*TOPIC_AUTHORIZATION_FAILED/],
  ] as const) {
    await guest.use(opener)
    await guest.sees('billing')
    await confirm(guest, 'orders', action)
    await guest.sees(refusal)
    assert.doesNotMatch(await guest.page.innerText('body'), /secret/)
    await guest.use('Close')
  }
  assert.deepEqual(await startsOf(site, 'orders'), ['0', '0', '0'])
  await site.admin.deleteGroups(['secret-orders-reader'])
})
