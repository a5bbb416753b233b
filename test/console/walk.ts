/** The walk of a record, on three nodes and on one. */
import assert from 'node:assert/strict'
import { Tab } from './browser.ts'
import { soon } from './checks.ts'
import type { Checks } from './checks.ts'
import { Site } from './site.ts'

/** Sends a record, and waits until the titles of its steps, one a line, match. `steps` must not match the record before. */
export async function walk(tab: Tab, settings: string, steps: RegExp): Promise<void> {
  await tab.go(`walk?${settings}`)
  // During an election the console refuses to send. A user would press the button again.
  await soon(async () => {
    const [response] = await Promise.all([
      tab.page.waitForResponse('**/change/walk'),
      tab.use('Send a record'),
    ])
    assert.ok(response.ok(), await response.text())
  })
  await soon(async () => {
    const titles = await tab.page.locator('.steps button span:first-child').allInnerTexts()
    assert.match(titles.join('\n'), steps)
  })
}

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

export const walkChecks: Checks = {
  async 'walk: acks=all is answered before any disk has the record'({ tab }) {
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
  },

  async 'walk: with flush.before.ack all disks come first, and acks=0 gets no ack'({ tab }) {
    await walk(tab, 'flush=on', /(Flushed[^]*){3}Committed[^]*its ack/)
    await assertAtAck(tab, ['kept', 'kept'])
    await walk(tab, 'acks=0&flushMs=1000', /^(?![^]*its ack)[^]*A consumer reads/)
  },

  async 'walk: one node flushes before the ack by default'({ browser }) {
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
  },
}
