/** What people come to do, by keyboard alone, and the pages of groups at work. */
import assert from 'node:assert/strict'
import { soon } from './browser.ts'
import { shareTasks, stallRebalance, workOnQueue } from './groups.ts'
import { test } from './sites.fixture.ts'

test('keyboard: find an old message, with every digit of its id', async ({ tab }) => {
  await tab.go('overview')
  await tab.jump('m', 'Messages')
  await tab.use('orders', 'link')
  await tab.sees('250 not read yet')
  await tab.press('/', ...'zebra'.split(''), 'Escape')
  await tab.sees('1 found with "zebra" in 300 records')
  await tab.press('j', 'Enter')
  await tab.sees('"id": 9007199254740993')
  assert.match(tab.page.url(), /#\/messages\?topic=orders&q=zebra&open=1-2$/)
  await tab.press('?')
  await tab.sees('Keyboard shortcuts')
  await tab.assertAccessible()
  await tab.press('Escape')
  await tab.jump('n', 'Nodes')
  await tab.use('Glossary')
  await tab.sees('durable end')
})

test('keyboard: create a topic, produce a tombstone, send it again', async ({ site, tab }) => {
  await tab.go('topics')
  await tab.use('Create a topic')
  await tab.type('Name', 'stock')
  await tab.type('Partitions', '5\n')
  await tab.sees('Created topic stock')
  await tab.press('Escape')
  await tab.use('stock', 'link')
  await site.waitForTopic('stock')
  await site.send('stock', [{ key: 'rope', value: '' }])
  await tab.use('Produce', 'link')
  await tab.type('Key', 'rope')
  await tab.choose('Value is', 'null')
  await tab.use('Add a header')
  await tab.type('Header 1 name', 'reason')
  await tab.use('Produce')
  // Offset 1: the console chose the same partition for this key as kafkajs did.
  await tab.sees(/Produced a record to stock-\d at offset 1/)
  await tab.use('Show it', 'link')
  await tab.sees('a tombstone for this key')
  await tab.use('Send again', 'link')
  await tab.use('Produce')
  await tab.sees('at offset 2')
  const lines = (await site.cli('consume', 'stock', '--exit', '--format', 'json'))
    .trim()
    .split('\n')
  assert.deepEqual(
    lines.map((line) => (JSON.parse(line) as { payload: unknown }).payload),
    ['', null, null],
  )
  assert.match(lines[2] ?? '', /"rope".*"reason"|"reason".*"rope"/)
})

test('keyboard: move offsets after a preview, but not under a running consumer', async ({
  site,
  tab,
}) => {
  const consumer = site.kafka.consumer({ groupId: 'billing', maxWaitTimeInMs: 100 })
  await consumer.subscribe({ topic: 'orders' })
  await consumer.run({ autoCommit: false, eachBatch: () => Promise.resolve() })
  await tab.go('groups')
  await tab.sees('billing')
  await tab.press('j', 'Enter')
  await tab.choose('Move to', 'the oldest')
  await tab.use('Preview')
  await tab.sees('would skip 0 records and read 30 records again')
  await tab.use('Move the offsets')
  await tab.sees('stop its members first: shop on')
  await consumer.disconnect()
  await tab.use('Move the offsets')
  await tab.sees('Moved the offsets')
  const [moved] = await site.admin.fetchOffsets({ groupId: 'billing', topics: ['orders'] })
  assert.deepEqual(
    moved?.partitions.map(({ offset }) => offset),
    ['0', '0', '0'],
  )
})

test('keyboard: change a setting, compare with a file, find the change in the events', async ({
  tab,
}) => {
  await tab.go('settings?topic=orders&q=retention.ms')
  await tab.use('retention.ms')
  await tab.type('Value for orders', '')
  await tab.press('ControlOrMeta+a')
  await tab.type('Value for orders', '1')
  await tab.sees('wanted a number with its unit')
  await tab.press('d')
  await tab.sees('Set: This deletes none of the present records')
  assert.ok(await tab.page.getByRole('button', { name: 'Set', exact: true }).isDisabled())
  await tab.type('Type "orders" to confirm', 'orders')
  await tab.use('Set')
  await tab.sees('Set retention.ms=86400000 on orders')
  await tab.press('Escape')
  await tab.page.setInputFiles('[type=file]', {
    name: 'a.properties',
    mimeType: 'text/plain',
    buffer: Buffer.from('retention.ms = 5\nno.such=1'),
  })
  await tab.sees('differs: 5')
  await tab.sees('not known here: no.such')
  await tab.press('g', 'e')
  await tab.sees('console.change')
  await tab.sees('Set retention.ms=86400000 on orders')
})

test('keyboard: a key without effect says so, and flush.before.ack can be set', async ({
  site,
  tab,
}) => {
  await tab.go('settings?q=num.io.threads')
  await tab.sees('no effect: one event loop')
  await site.create('flushed')
  await tab.go('settings?topic=flushed&q=flush.before.ack')
  // The topic inherits min.insync.replicas from the nodes.
  await tab.sees('1 setting is set')
  await tab.use('flush.before.ack')
  assert.ok(await tab.page.getByRole('button', { name: 'Remove override' }).isDisabled())
  await tab.page.getByLabel('Value for flushed').fill('true')
  await tab.use('Set')
  await tab.sees('Set flush.before.ack=true on flushed')
  await tab.sees('2 settings are set')
  await tab.use('Remove override')
  await tab.sees('Reset flush.before.ack on flushed')
})

test('keyboard: pull plugs, and apply the cure', async ({ site, tab }) => {
  await site.create('lonely', [3], { 'flush.before.ack': 'false', 'min.insync.replicas': '1' })
  await site.send('lonely', [{ value: 'a' }, { value: 'b' }])
  await tab.go('plug?nodes=none&kind=disk')
  await tab.sees('No partition would stop')
  await tab.type('rack-3', ' ')
  await tab.sees('Up to 2 committed records would be lost')
  await tab.sees('Give lonely a replica on another node')
  await tab.type('disks lost', '')
  await tab.press('ArrowRight')
  await tab.use('Set flush.before.ack on 1 topic')
  await tab.sees('Set flush.before.ack=true on lonely.')
  await tab.sees('Give lonely a replica on another node')
})

test('a consumer group shows who waits for which partition, and from whom', async ({
  site,
  tab,
}) => {
  await stallRebalance(site)
  await tab.go('group?group=shipping')
  await tab.sees('Kind: consumer. State: Reconciling')
  const members = (await tab.cells('Members')).map((row) => [row[0], row[2], row[4]].join())
  assert.deepEqual(members.sort(), ['ann,3,gives up 1', 'bob,0,waits for 1'])
  assert.match((await tab.cells('Partitions on their way')).join(';'), /^orders-\d,bob,ann$/)
  await tab.assertAccessible()
})

test("a streams group shows its members' tasks", async ({ site, tab }) => {
  await shareTasks(site)
  await tab.go('group?group=totals')
  await tab.sees('Kind: streams. State: Reconciling')
  const members = (await tab.cells('Members')).map(([client, , ...rest]) => [client, ...rest])
  assert.deepEqual(members.map((row) => row.join(' | ')).sort(), [
    'ann | 0_0, 0_1, 1_0, 1_1 | – | gives up 2',
    'bob | – | 1_0 | waits for 2',
  ])
  await tab.assertAccessible()
})

test('a queue shows what is in flight, delivered again and dead, and can be moved', async ({
  site,
  tab,
}) => {
  const stop = await workOnQueue(site)
  try {
    await tab.go('groups?q=workers')
    await tab.sees('share (queue)')
    await tab.use('workers', 'link')
    await tab.sees('Queue workers has a backlog of 3 records')
    await soon(async () => {
      const [row] = await tab.cells('Partitions')
      assert.deepEqual(row?.slice(3, 9), ['10', '3', '3', '0', '3', '2'])
    })
    assert.equal((await tab.cells('Members'))[0]?.at(-1), '3')
    await site.cli('config', 'set', 'topic', '__share_group_state', 'flush.before.ack=false')
    await tab.sees('config set topic __share_group_state flush.before.ack=true')
    await tab.assertAccessible()
  } finally {
    await stop()
  }
  await tab.sees('No consumer of this group is running')
  await tab.choose('Move to', 'the oldest')
  await tab.use('Preview')
  await tab.use('Move the offsets')
  await tab.sees('Moved the offsets')
  await tab.press('Escape')
  await tab.sees('Queue workers has a backlog of 10 records')
  await tab.use('dlq.jobs', 'link')
  await tab.page.getByRole('main', { name: 'Messages' }).waitFor()
  assert.match(
    await site.cli('explain', 'durability', '--topic', 'jobs'),
    /one rack +never again[^]*power cut of all nodes +may come again +__share_group_state/,
  )
})
