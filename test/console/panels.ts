/** Every panel opens and is accessible, and its figures are those of the command line. */
import assert from 'node:assert/strict'
import { hasProgram } from '../harness/processes.ts'
import { soon } from './checks.ts'
import type { Checks } from './checks.ts'
import { PANELS } from './site.ts'

const opening: Checks = {}
for (const [view, shows] of PANELS) {
  opening[`panel ${view} opens, and axe finds nothing`] = async ({ tab }) => {
    await tab.go(view)
    await tab.sees(shows)
    await tab.assertAccessible()
  }
}

type Figures = Record<string, number>

export const panelChecks: Checks = {
  ...opening,

  async 'replicas and lag equal the command line'({ site, tab }) {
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
  },

  async 'exposure counts new records, and equals the command line'({ site, tab }) {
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
      await tab.page
        .getByText('200 committed records are only in memory')
        .waitFor({ timeout: 6_000 })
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
  },

  async 'groups are sorted by lag across coordinators and requests'({ site, tab }) {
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
  },

  async 'under load the doctor reports exposure, and a flush ends it'({ site }) {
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

  async 'segments show their share of the page cache, or say what is missing'({ tab }) {
    await tab.go('segments?topic=orders&node=1')
    await tab.sees((await hasProgram('fincore')) ? /^\d+%, [\d.]+ K?B$/ : 'the node needs Linux')
    assert.deepEqual(await tab.cells('Leader epochs'), [['0', '0']])
  },
}
