/** The walk of a record, on three nodes and on one. */
import assert from 'node:assert/strict'
import { soon, Tab } from './browser.ts'
import { Site } from './site.ts'
import { test } from './sites.fixture.ts'
import { walk } from './walk.ts'

async function assertAtAck(tab: Tab, verdicts: string[]): Promise<void> {
  // A step that is reported late moves the others in the list, so each try clicks again.
  await soon(async () => {
    await tab.page.getByRole('button', { name: 'The producer gets its ack' }).click()
    await tab.sees('Replay:')
    const rows = await tab.cells('What a record survives')
    assert.deepEqual(
      rows.map((row) => row[1]),
      verdicts,
    )
  })
}

test('walk: in three racks, acks=all is answered before any disk has the record', async ({
  tab,
}) => {
  await walk(
    tab,
    '',
    /^Sent.*\nIn the page cache.*\n(Copied.*\n){2}Committed.*\n((The producer|A consumer).*\n){2}(Flushed.*\n?){3}$/,
  )
  // The replay starts by itself, and takes over 20 s.
  await tab.sees('Replay:')
  await assertAtAck(tab, ['kept', 'lost'])
  await tab.assertAccessible()
  await tab.press('ArrowRight', 'ArrowRight', 'ArrowRight')
  await tab.sees('so this copy survives a power cut')
})

test('walk: with flush.before.ack all disks come first, and acks=0 gets no ack', async ({
  tab,
}) => {
  await walk(tab, 'flush=on', /(Flushed[^]*){3}Committed[^]*its ack/)
  await assertAtAck(tab, ['kept', 'kept'])
  await walk(tab, 'acks=0&flushMs=1000', /^(?![^]*its ack)[^]*A consumer reads/)
})

test('walk: one node flushes before the ack by default', { tags: 'long' }, async ({ browser }) => {
  const site = await Site.start(1)
  const tab = await Tab.open(browser, site.origin())
  // This comes first: the background flush of an earlier record could put this one on disk too.
  await walk(tab, 'flush=off', /^Sent.*\nIn the page cache.*\nCommitted/)
  await assertAtAck(tab, ['kept', 'lost'])
  await walk(tab, '', /^Sent.*\nIn the page cache.*\nFlushed.*\nCommitted/)
  await assertAtAck(tab, ['kept', 'kept'])
  // An open page does not keep the node from stopping cleanly.
  await site.stop()
  await tab.sees('No new figures since')
  await tab.page.close()
  assert.deepEqual(tab.faults, [])
})
