/** The walk of a record, on three nodes and on one. */
import assert from 'node:assert/strict'
import { Tab } from './browser.ts'
import { soon } from './checks.ts'
import type { Checks } from './checks.ts'
import { Site } from './site.ts'

/** Sends a record, and waits until the titles of its steps, one a line, match. */
export async function walk(tab: Tab, settings: string, steps: RegExp): Promise<void> {
  await tab.go(`walk?${settings}`)
  await tab.use('Send a record')
  await tab.sees('Replay:')
  await soon(async () => {
    const titles = await tab.page.locator('.steps button span:first-child').allInnerTexts()
    assert.match(titles.join('\n'), steps)
  })
}

async function assertAtAck(tab: Tab, verdicts: string[]): Promise<void> {
  await tab.page.getByRole('button', { name: 'The producer gets its ack' }).click()
  await soon(async () =>
    assert.deepEqual(
      (await tab.cells('What a record survives')).map((row) => row[1]),
      verdicts,
    ),
  )
}

export const walkChecks: Checks = {
  async 'walk: acks=all is answered before any disk has the record'({ tab }) {
    await walk(
      tab,
      '',
      /^Sent.*\nIn the page cache.*\n(Copied.*\n){2}Committed.*\n((The producer|A consumer).*\n){2}(Flushed.*\n?){3}$/,
    )
    await assertAtAck(tab, ['kept', 'lost'])
    await tab.assertAccessible()
    await tab.press('ArrowRight', 'ArrowRight', 'ArrowRight')
    await tab.sees('so this copy survives a power cut')
  },

  async 'walk: with flush.before.ack all disks come first, and acks=0 gets no ack'({ tab }) {
    await walk(tab, 'flush=on', /(Flushed[^]*){3}Committed[^]*its ack/)
    await assertAtAck(tab, ['kept', 'kept'])
    await walk(tab, 'acks=0&flushMs=1000', /^(?![^]*its ack)[^]*A consumer reads/)
  },

  async 'walk: one node flushes before the ack by default'({ browser }) {
    const site = await Site.start(1)
    const tab = await Tab.open(browser, site.origin())
    await walk(tab, '', /^Sent.*\nIn the page cache.*\nFlushed.*\nCommitted/)
    await assertAtAck(tab, ['kept', 'kept'])
    await walk(tab, 'flush=off', /^Sent.*\nIn the page cache.*\nCommitted/)
    await assertAtAck(tab, ['kept', 'lost'])
    // An open page does not keep the node from stopping cleanly.
    await site.stop()
    await tab.sees('No new figures since')
    await tab.page.close()
    assert.deepEqual(tab.faults, [])
  },
}
