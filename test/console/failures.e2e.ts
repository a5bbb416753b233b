/** The console while nodes die and return, and with less than full access. */
import assert from 'node:assert/strict'
import { listBrokers } from '#client/admin'
import { openQueue } from '#libraries/queue/package'
import { eventually } from '../harness/eventually.ts'
import { PATIENCE_MS, soon, Tab } from './browser.ts'
import { Site, withClient } from './site.ts'
import { testOnThreeNodes } from './sites.fixture.ts'
import { walk } from './walk.ts'

/** Those in a table's head only sort. */
const BUTTONS = 'main button:not(th button)'

/** With the default timeouts, so that the others take over from a dead node at once. */
const test = testOnThreeNodes({})

/** Kills node 2, which leads the topic `followed`, unless that has happened. */
async function withoutNode2(site: Site): Promise<void> {
  if (!site.cluster.node(2).isRunning) return
  await site.create('followed', [2, 3, 1])
  await site.cluster.node(2).kill()
  await eventually('the fencing of node 2', async () => {
    const brokers = await withClient(site.cluster.node(1).port, listBrokers)
    return brokers.find(({ id, isFenced }) => id === 2 && isFenced)
  })
}

test('failure: a leader killed while following loses and doubles nothing', async ({
  site,
  tab,
}) => {
  await site.create('followed', [2, 3, 1])
  await tab.go('messages?topic=followed&follow=1')
  const values = Array.from({ length: 120 }, (_, index) => `record ${index}`)
  for (const [index, value] of values.entries()) {
    await site.send('followed', [{ value }])
    if (index === 30) await tab.sees(value)
    if (index === 60) await site.cluster.node(2).kill()
  }
  await tab.sees(/Node \d took over partition 0 from node 2/)
  await soon(async () =>
    assert.deepEqual(
      (await tab.cells('Messages')).map((row) => row[4]),
      values.toReversed(),
    ),
  )
})

test('failure: with a node down the panels say so, and the walk goes on', async ({ site, tab }) => {
  await withoutNode2(site)
  await tab.go('overview')
  await tab.sees('Remedy: Start node 2.')
  await tab.sees('can be read and written.')
  await tab.sees('The history of node 2 is missing: it is down.')
  await tab.assertAccessible()
  await tab.go('node?node=2')
  await tab.sees('Node 2 is down. It has')
  await tab.sees('To start node 2 again: highwater start --data cluster --again 2')
  await tab.page.locator('header .mark').waitFor()
  const header = await tab.page.locator('header').boundingBox()
  assert.ok(header && header.height < 60, 'the header keeps to one line beside a fault')
  await tab.go('replicas?topic=followed')
  await soon(async () => {
    const [first] = await tab.cells('Replicas')
    assert.deepEqual(first?.slice(2, 6), ['down', '', 'unknown', 'unknown'])
  })
  await walk(tab, 'min=2', /^(?![^]*node 2)[^]*Copied[^]*Committed[^]*its ack/)
  await walk(tab, 'min=3', /^Sent.*\nThe producer gets an error$/)
  await tab.sees('NOT_ENOUGH_REPLICAS')
})

test(
  'failure: with two nodes down the last one still tells what is wrong',
  { tags: 'long' },
  async ({ site, tab }) => {
    await withoutNode2(site)
    // `site.create` would wait for node 2.
    const replicaAssignment = [{ partition: 0, replicas: [1, 3] }]
    await site.admin.createTopics({
      topics: [{ topic: 'kept', replicaAssignment }],
      waitForLeaders: false,
    })
    await site.send('kept', [{ value: 'still here' }])
    await tab.go('overview')
    await site.cluster.node(3).kill()
    try {
      await tab.sees('Remedy: Start node 2 and node 3.')
      await tab.sees('There is no controller')
      await tab.press('g', 'n')
      await tab.sees('1 of 3 nodes are up')
      await tab.press('g', 'p')
      await tab.sees('The controllers do not answer now')
      await tab.go('messages?topic=kept')
      await tab.sees('still here')
      await tab.sees('Newer records may exist in partition 0')
      await tab.sees('No consumer group can start or commit')
      await tab.assertAccessible()
      await tab.go('groups')
      await tab.sees('The groups cannot be listed now')
    } finally {
      site.cluster.node(3).launch()
    }
  },
)

test('failure: the return of a killed node is on the time line', async ({ site, tab }) => {
  await withoutNode2(site)
  await tab.go('events?q=broker')
  site.cluster.node(2).launch()
  await Promise.all(site.cluster.nodes.map((node) => node.ready()))
  await tab.sees('Broker 2 is fenced')
  await tab.sees('Broker 2 starts after an unclean stop')
})

test('a clean stop of all nodes does not warn of a missing consent', async ({ site }) => {
  await site.stop()
  for (const { child } of site.cluster.nodes) assert.doesNotMatch(child.stderr, /consent/)
})

test('console.access=read hides every change, and /health takes any Origin', async ({
  browser,
}) => {
  const site = await Site.start(1, () => ({ 'console.access': 'read' }))
  const tab = await Tab.open(browser, site.origin())
  await site.cluster.node(1).child.waitForOutput(/^Console: .*\n/m, PATIENCE_MS)
  assert.ok(site.cluster.node(1).child.stdout.includes(`Console: ${site.origin()}/\n`))
  for (const view of ['walk', 'topics', 'exposure', 'produce?topic=t', 'group?group=g']) {
    await tab.go(view)
    await tab.sees('Read only: console.access is read')
    assert.deepEqual(await tab.page.locator(BUTTONS).allInnerTexts(), [])
  }
  assert.match(await site.cli('cluster', 'flush'), /broker 1 did not flush.*console.access is read/)
  assert.deepEqual(await site.admin.listTopics(), [])
  await site.create('t')
  await tab.go('manage?topic=t')
  await tab.sees('This console cannot add partitions, purge or delete')
  assert.deepEqual(await tab.page.locator(BUTTONS).allInnerTexts(), [])
  const mails = await openQueue('mails', { brokers: site.cluster.bootstrap })
  await mails.add('to ann', { id: 'ann' })
  await mails.close()
  await tab.go('queue?queue=mails')
  await tab.sees('This console cannot change the queue')
  await tab.sees('"to ann"')
  assert.deepEqual(await tab.page.locator('main button').allInnerTexts(), ['ann'])
  const statusOf = async (path: string): Promise<number> =>
    (await fetch(site.origin() + path, { headers: { Origin: 'http://other.example' } })).status
  assert.deepEqual(
    await Promise.all(['/', '/health/ready', '/metrics', '/api/node'].map(statusOf)),
    [403, 200, 403, 403],
  )
  await tab.page.close()
  await site.stop()
})
